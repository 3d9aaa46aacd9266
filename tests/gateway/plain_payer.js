// Pays and locks through one address by ioredis in plain mode, and prints each round.
const assert = require("node:assert");
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

async function main() {
  const redis = new Redis(`redis://${process.argv[2]}`, { maxRetriesPerRequest: null });
  redis.on("error", () => {}); // It connects again, and resends what had no reply.
  for (let number = 0; ; number++) {
    await redis.call("CASBOOK.PAY", `node-${number}`, "EUR", "DEBIT", "bank", 1, "CREDIT", "shop", 1);
    assert((await redis.call("CASBOOK.PAYMENT", `node-${number}`)).includes("executed"));
    await redis.set(`node-${number}`, "mine", "PX", 60000, "NX");
    assert.equal(await redis.get(`node-${number}`), "mine");
    console.log(`paid ${number}`);
    await sleep(10);
  }
}

main();
