// A payment service on casbook's gateway, with ioredis.
//
//   node payment_service.js 8080 10.0.0.1:7379 10.0.0.2:7379 10.0.0.3:7379
//   curl -X PUT localhost:8080/payments/order-17 -d '{"ledger":"EUR","from":"bank","to":"alice","amount":"2.50"}'
const { createServer } = require("node:http");
const { json } = require("node:stream/consumers");
const { setTimeout: sleep } = require("node:timers/promises");
const { Cluster } = require("ioredis");

const [port, ...gateways] = process.argv.slice(2);
const book = new Cluster(
  gateways.map((address) => `redis://${address}`),
  { enableOfflineQueue: false, redisOptions: { commandTimeout: 10000 } },
);
book.on("error", (error) => console.error(error.message));

// Retries with the same payment ID, the idempotency key, until the result is final or 60 s have passed.
async function pay(id, ledger, payer, payee, amount) {
  const deadline = performance.now() + 60000;
  for (let pause = 50; performance.now() < deadline; pause = Math.min(2 * pause, 1000)) {
    try {
      const receipt = await book.call("CASBOOK.PAY", id, ledger, "DEBIT", payer, amount, "CREDIT", payee, amount);
      return [200, { position: receipt[receipt.indexOf("position") + 1] }];
    } catch (error) {
      const [source, code, retry] = error.message.split(" ");
      // None of these means that nothing was paid. The caller must look the ID up before it uses another one.
      if (["payment_conflict", "payment_too_old", "bad_argument"].includes(code)) return [409, { error: code }];
      // Only "never" is a refusal. Otherwise an earlier attempt, even a hidden one, may have paid.
      if (source === "CASBOOK" && retry !== "retry=now") return [retry === "retry=never" ? 422 : 503, { error: code }];
      console.error(error.message);
    }
    await sleep(pause);
  }
  return [503, { error: "outcome_unknown" }]; // the caller must retry with the same ID
}

const server = createServer(async (request, response) => {
  const order = await json(request).catch(() => null);
  const words = ["ledger", "from", "to", "amount"].map((key) => order?.[key]);
  const [status, body] =
    request.method === "PUT" && words.every((word) => typeof word === "string") // money is never a float
      ? await pay(request.url.replace("/payments/", ""), ...words)
      : [400, { error: "expected a PUT of ledger, from, to and amount as strings" }];
  response.writeHead(status, { "Content-Type": "application/json" }).end(JSON.stringify(body));
});
server.listen(Number(port), "127.0.0.1", () => console.log(`listening on ${server.address().port}`));
