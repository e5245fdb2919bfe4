// The Query page's editor. A statement runs only on the Run button or Ctrl+Enter, never from the URL.
import {quoted} from "./api.js";
import {byId, h, redraw} from "./dom.js";
import {Execution} from "./execution.js";
import {Source} from "./source.js";
import {button, card, empty, select} from "./widgets.js";

/** @typedef {{query: string, keyspace: string, consistency: string, tracing: boolean}} Draft */

const CONSISTENCY_LEVELS = ["ANY", "ONE", "LOCAL_ONE", "TWO", "THREE", "QUORUM", "LOCAL_QUORUM", "EACH_QUORUM", "ALL", "SERIAL",
  "LOCAL_SERIAL"];

/** @returns {Draft} */
export function newDraft() {
  return {query: "", keyspace: "", consistency: "LOCAL_QUORUM", tracing: false};
}

/**
 * A node takes one statement at a time. Blanks in place of a leading USE keep the positions in the next one's errors.
 * @param {string} text
 */
function statementsOf(text) {
  const [use] = /^\s*use\s+(\w+|"\w+")\s*;(?=\s*[^\s;])/i.exec(text) ?? [];
  return use ? [use, use.replace(/./g, " ") + text.slice(use.length)] : [text];
}

export class QueryPage {
  title = "Query";
  isStatic = true;
  #keyspaces = new Source("SELECT keyspace_name FROM system_schema.keyspaces", 10_000);
  #draft;
  /** @type {Execution | undefined} */
  #execution;
  /** The editor keeps its own text, so a new text needs a new element. */
  #editorKey = 0;

  /** @param {Draft} draft The page keeps the editor's state in it. */
  constructor(draft) {
    this.#draft = draft;
  }

  /** @param {URLSearchParams} parameters */
  open(parameters) {
    const [keyspace, table] = [parameters.get("keyspace"), parameters.get("table")];
    if (!keyspace || !table) return;
    this.#editorKey++;
    this.#draft.query = `SELECT * FROM ${quoted(keyspace, table)}`;
    if (!this.#execution?.busy) this.#execution = undefined;
    // Otherwise the browser's Back button would replace an edited statement.
    history.replaceState(null, "", "#query");
  }

  sources() {
    return [this.#keyspaces];
  }

  async #run() {
    const text = /** @type {HTMLTextAreaElement} */ (byId("editor")).value;
    if (this.#execution?.busy || !text.trim()) return;
    for (const query of statementsOf(text)) {
      const execution = this.#execution = new Execution({...this.#draft, query, as_text: true});
      await execution.turnTo(0);
      if (!execution.keyspace) break;
      this.#draft.keyspace = execution.keyspace;
    }
    redraw();
  }

  /** @param {KeyboardEvent} event */
  #onKey(event) {
    if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    if (!event.repeat) this.#run();
  }

  render() {
    const draft = this.#draft;
    const keyspaces = new Set(["", draft.keyspace, ...(this.#keyspaces.rows ?? []).map(row => row.keyspace_name)]);
    return [
      card("Statement",
        h("textarea", {
          id: "editor", "data-opaque": true, "data-key": this.#editorKey, "aria-label": "CQL statement", rows: 5, spellcheck: "false",
          autocapitalize: "off", placeholder: "SELECT * FROM system_views.nodes",
          oninput: event => { draft.query = event.target.value; },
          onkeydown: event => this.#onKey(event),
        }, draft.query),
        h("div.toolbar", {},
          // The second click of a double click must not repeat a fast write.
          h("button.primary", {"aria-disabled": this.#execution?.busy && "true", onclick: event => event.detail < 2 && this.#run()}, "Run"),
          this.#execution?.canStop && button("Stop", () => this.#execution?.stop()),
          h("small.grow", {}, "Ctrl+Enter"),
          select("Keyspace", [...keyspaces].sort(), draft.keyspace, name => { draft.keyspace = name; }),
          select("Consistency", CONSISTENCY_LEVELS, draft.consistency, level => { draft.consistency = level; }),
          h("label", {},
            h("input", {type: "checkbox", checked: draft.tracing, onchange: event => { draft.tracing = event.target.checked; }}),
            "Trace"))),
      ...this.#execution?.render() ?? [card("Result", empty("Run one CQL statement to see its result here."))],
    ];
  }
}
