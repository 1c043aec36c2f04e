// Only checked, never run: a CommonJS project finds the declarations.
import { connect } from "../../../clients/js/index.js";

void connect({ connectionFile: "shop" }).then((client) => client.work("mails", (item) => item.attempt satisfies number));
