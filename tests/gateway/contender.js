// Tries for the locks 0, 1, 2, ... by ioredis's Cluster, keeps what it gets, and prints each outcome.
const { setTimeout: sleep } = require("node:timers/promises");
const { Cluster } = require("ioredis");

async function main() {
  const cluster = new Cluster([`redis://${process.argv[2]}`], {
    maxRedirections: 600,
    retryDelayOnMoved: 100,
  });
  for (let number = 0; number < 3000; number++) {
    const won = await cluster.set(`lock:${number}`, "node", "NX", "EX", 3600);
    console.log(`${won ? "won" : "lost"} ${number}`);
    await sleep(30);
  }
  cluster.disconnect();
}

main();
