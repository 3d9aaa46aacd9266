// A card service on casbook's gateway, for Node.js 26 with ioredis.
//
//   const cards = new CardService("redis://:PASSWORD@127.0.0.1:7379");
//   await cards.authorize("auth-17", "alice", 2500n);
//   await cards.capture("sale-17", "auth-17", "alice", "shop", 2000n);
//   await cards.refund("refund-17", "sale-17");
//
// Amounts are cents. The first argument is the payment ID, which is the idempotency key, so store it
// before the call. Each call ends in one of three states:
//
//   paid        The request was executed exactly once.
//   declined    It was not executed, and never will be under this ID.
//   unresolved  It may have been executed. Remove the cause, and repeat the same call. After
//               payment_conflict or payment_too_old, look the ID up instead.
//
// The book must remember an ID for as long as you repeat its call, as one from `casbook init` does.
const assert = require("node:assert");
const { setTimeout: sleep } = require("node:timers/promises");
const { Redis, ReplyError } = require("ioredis");

// These codes are not retry=now, but usually clear by themselves.
const TRANSIENT = ["not_leader", "payment_window_full", "book_missing", "book_moved", "not_served"];
// These are retry=never, but an earlier attempt with the ID may have moved money.
const INCONCLUSIVE = ["payment_conflict", "payment_too_old", "bad_argument"];

// Any attempt may follow one with an unknown outcome, even one of a process that has since crashed.
function classify(error) {
  if (!(error instanceof ReplyError)) return { state: "retry", code: "outcome_unknown" };
  const [kind, code, retry] = error.message.split(" ");
  if (kind === "CLUSTERDOWN" || kind === "TRYAGAIN") return { state: "retry", code: kind };
  if (kind !== "CASBOOK") return { state: "unresolved", code: kind };
  if (retry === "retry=now" || TRANSIENT.includes(code)) return { state: "retry", code };
  const isSettled = retry === "retry=never" && !INCONCLUSIVE.includes(code);
  return { state: isSettled ? "declined" : "unresolved", code };
}

function euros(cents) {
  assert(typeof cents === "bigint" && cents >= 0n, "expected cents as a BigInt of at least 0");
  return `${cents / 100n}.${String(cents % 100n).padStart(2, "0")}`;
}

function rejectAt(deadline, promise) {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error("no reply")), Math.max(deadline - performance.now(), 0));
    promise.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

class CardService {
  constructor(url, timeoutMs = 60000) {
    this.timeoutMs = timeoutMs;
    this.isClosed = false;
    // ioredis only reconnects, and neither queues nor resends. The gateway replies within 5 seconds.
    this.redis = new Redis(url, { enableOfflineQueue: false, maxRetriesPerRequest: 0, socketTimeout: 10000 });
    this.redis.on("error", (error) => console.error(`gateway: ${error.message}`));
  }

  authorize(id, card, cents) {
    const weekMs = 7 * 24 * 3600 * 1000;
    return this.#send("CASBOOK.HOLD", id, "EUR", "DEBIT", card, euros(cents), "TTL", weekMs);
  }

  capture(id, holdId, card, merchant, cents) {
    const fee = (cents * 2n) / 100n;
    const credits = ["CREDIT", merchant, euros(cents - fee), "CREDIT", "fees", euros(fee)];
    return this.#send("CASBOOK.CAPTURE", id, "EUR", "OF", holdId, "DEBIT", card, euros(cents), ...credits);
  }

  refund(id, captureId) {
    return this.#send("CASBOOK.REFUND", id, "EUR", "OF", captureId);
  }

  close() {
    this.isClosed = true;
    this.redis.disconnect();
  }

  async #send(...request) {
    // ioredis would send two IDs that differ only in a lone surrogate as the same ID.
    assert(!/\p{Surrogate}/u.test(request.join()), "expected well-formed Unicode");
    const deadline = performance.now() + this.timeoutMs;
    for (let pauseMs = 20; ; pauseMs = Math.min(2 * pauseMs, 1000)) {
      try {
        const receipt = await rejectAt(deadline, this.redis.call(...request));
        return { state: "paid", position: receipt[receipt.indexOf("position") + 1] };
      } catch (error) {
        const { state, code } = classify(error);
        if (state !== "retry") return { state, code };
        if (this.isClosed || performance.now() + pauseMs >= deadline) return { state: "unresolved", code };
      }
      await sleep(pauseMs * (0.5 + Math.random() / 2));
    }
  }
}

module.exports = { CardService };
