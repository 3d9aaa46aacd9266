// Pays by ioredis's Cluster, which follows the redirects, and prints each payment.
const { setTimeout: sleep } = require("node:timers/promises");
const { Cluster } = require("ioredis");

async function main() {
  const cluster = new Cluster([`redis://${process.argv[2]}`]);
  for (let number = 0; number < 3000; number++) {
    await cluster.call("CASBOOK.PAY", `node-${number}`, "EUR", "DEBIT", "bank", 1, "CREDIT", "alice", 1);
    console.log(`paid ${number}`);
    await sleep(20);
  }
  cluster.disconnect();
}

main();
