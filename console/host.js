// The node that serves the console: its clock, the names of the members, and its peers, to which a user can turn when it fails.
import {NODE_TIME} from "./api.js";
import {h} from "./dom.js";
import {collator, setClockOffset} from "./format.js";
import {nodesView} from "./names.js";
import {Source} from "./source.js";

const PERIOD_MS = 60_000;
const PEERS_SHOWN = 8;

/** Assumes that the peer has this page's scheme and port. @param {string} address */
function consoleLink(address) {
  const url = Object.assign(new URL(location.href), {hostname: address.includes(":") ? `[${address}]` : address});
  return h("a", {href: url.href}, url.host);
}

export class Host {
  #clock = new Source(NODE_TIME, PERIOD_MS);
  #peers = new Source("SELECT peer FROM system.peers", PERIOD_MS);
  #members = nodesView(PERIOD_MS);

  async poll() {
    // A member that hangs delays this response, so a login does not wait for it.
    this.#members.poll();
    await Promise.all([this.#clock.poll(), this.#peers.poll()]);
    if (this.#clock.rows?.length) setClockOffset(this.#clock.rows[0].node_ms - this.#clock.loadedAt);
  }

  /** What to do while the node does not respond. */
  advice() {
    const peers = (this.#peers.rows ?? []).map(row => row.peer).sort(collator.compare).slice(0, PEERS_SHOWN);
    return h("div.banner.notice", {role: "status"},
      h("p", {}, "The console keeps trying. Check the node's process and log, and your connection to it."),
      peers.length > 0 && [
        h("p", {}, "The other members serve the console too, at these addresses or through an SSH tunnel:"),
        h("p.toolbar", {}, peers.map(consoleLink))]);
  }
}
