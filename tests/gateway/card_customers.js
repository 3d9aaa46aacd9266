// Calls the example card service: node card_customers.js SCENARIO HOST:PORT
const assert = require("node:assert/strict");
const { existsSync } = require("node:fs");
const { CardService } = require("../../engine/examples/card_service.js");

const [scenario, address] = process.argv.slice(2);
const cards = new CardService(`redis://${address}`, scenario === "deadline" ? 300 : 120000);

async function expect(call, state = "paid", code = undefined) {
  const result = await call;
  assert.deepEqual([result.state, result.code], [state, code]);
}

// Each round keeps one sale and refunds another.
async function shop(_, customer) {
  for (let round = 0; !existsSync("stop"); round++) {
    const id = `${customer}-${round}`;
    for (const sale of [`kept-${id}`, `returned-${id}`]) {
      await expect(cards.authorize(`auth-${sale}`, "bank", 6005n));
      await expect(cards.capture(sale, `auth-${sale}`, "bank", "shop", 5000n));
    }
    await expect(cards.refund(`refund-${id}`, `returned-${id}`));
    await expect(cards.authorize(`empty-${id}`, "alice", 1n), "declined", "insufficient_available");
    console.log("round done");
  }
}

const scenarios = {
  crowd: () => Promise.all(Array.from({ length: 100 }, shop)),
  deadline: () => expect(cards.authorize("late", "bank", 1n), "unresolved", "outcome_unknown"),
  async refusals() {
    await expect(cards.authorize("a", "bank", 5n));
    await expect(cards.authorize("a", "bank", 6n), "unresolved", "payment_conflict");
    await expect(cards.authorize("", "bank", 5n), "unresolved", "bad_argument");
    await expect(cards.capture("b", "a", "bank", "nobody", 5n), "unresolved", "account_missing");
    await expect(cards.capture("b", "a", "bank", "shop", 5n));
    await expect(cards.capture("c", "a", "bank", "shop", 5n), "declined", "hold_ended");
    await assert.rejects(cards.authorize("d\ud800", "bank", 5n), /well-formed/);
    cards.close();
    cards.timeoutMs = 2 ** 30;
    await expect(cards.authorize("d\u{1f600}", "bank", 5n), "unresolved", "outcome_unknown");
  },
};
scenarios[scenario]().then(() => cards.close());
