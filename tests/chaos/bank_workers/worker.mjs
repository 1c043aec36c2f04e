// The worker of recipes/examples/bank.cpp, in JavaScript.
import { connect } from "../../../clients/js/src/index.js";

await using client = await connect({ log: console.warn });
await client.work(process.argv[2], async (item) => {
  const [account, amount, payee] = item.body.toString().split(" ");
  const key = `accounts/${account}`;
  for (;;) {
    const balance = await item.get(key);
    try {
      return await item.acknowledge({
        conditions: [{ key, revision: balance?.revision ?? 0n }],
        puts: [
          { key, value: String(Number(balance?.value ?? 0) + Number(amount)) },
          { key: `receipts/${account}/${item.id}`, value: amount },
        ],
        pushes: payee ? [{ queue: "credits", id: item.id, body: `${payee} ${-amount}` }] : [],
      });
    } catch (error) {
      if (error.code !== "conflict") throw error;
    }
  }
});
