"""The worker of recipes/examples/bank.cpp, in Python."""
import contextlib
import sys

import conclave


def book(client, item):
    account, amount, *payees = item.text.split()
    key = f"accounts/{account}"
    while True:
        balance = client.get(key)
        with contextlib.suppress(conclave.ConditionFailedError):
            return item.acknowledge(conclave.Compare.mod_revision(key, "==", balance.mod_revision if balance else 0),
                                    conclave.Put(key, str(int(balance.text if balance else 0) + int(amount))),
                                    conclave.Put(f"receipts/{account}/{item.id}", amount),
                                    *(conclave.Push("credits", f"{payee} {-int(amount)}", id=item.id) for payee in payees))


if __name__ == "__main__":
    with conclave.Client() as connected:
        for taken in connected.queue(sys.argv[1]):
            try:
                with taken:
                    book(connected, taken)
            except conclave.Error as error:
                print(repr(error), file=sys.stderr)
