// The parts that all pages share.
import {h} from "./dom.js";
import {capitalized, clock} from "./format.js";

/** @import {Child, Children} from "./dom.js" */
/** @typedef {"good" | "notice" | "warning" | "critical" | "unknown"} Tone */

/** @param {string} title @param {Children} children */
export function card(title, ...children) {
  return h("section.card", {"data-key": title, "aria-label": title}, h("h2", {}, title), ...children);
}

/** @param {Tone} tone @param {string} text */
export function badge(tone, text) {
  return h(`span.badge.${tone}`, {}, text);
}

/** @param {Tone} tone @param {string} text */
export function banner(tone, text) {
  return h(`p.banner.${tone}`, {role: tone === "critical" ? "alert" : "status"}, capitalized(text));
}

/** @param {string} text */
export function empty(text) {
  return h("p.empty", {}, text);
}

/** @param {string} label @param {string} value @param {string} note @param {Tone} [tone] */
export function tile(label, value, note, tone) {
  return h(tone ? `div.tile.${tone}` : "div.tile", {"data-key": label},
    h("span", {}, label), h("strong", {}, value), h("small", {}, note));
}

/** A button that keeps the focus when it becomes disabled. @param {string} label @param {() => unknown} action */
export function button(label, action, enabled = true) {
  return h("button", {type: "button", "aria-disabled": String(!enabled), onclick: () => void (enabled && action())}, label);
}

/** @param {string} label @param {string[]} options @param {string} chosen @param {(option: string) => void} choose */
export function select(label, options, chosen, choose) {
  return h("label", {}, label, h("select", {"aria-label": label, onchange: event => choose(event.target.value)},
    options.map(value => h("option", {value, "data-key": `${value === chosen} ${value}`, selected: value === chosen}, value || "(none)"))));
}

/** @param {string} label @param {number | undefined} ratio Undefined if the total is not known. @param {string} text */
export function progress(label, ratio, text) {
  return h("span.progress", {}, h("progress", {"aria-label": label, value: ratio}), text);
}

/**
 * Renders the rows of a source, or why there are none. Rows that are not current are dimmed and dated.
 * @param {import("./source.js").Source} source @param {(rows: import("./api.js").Row[]) => Child | Child[]} render
 */
export function loaded(source, render) {
  if (source.denied) return empty(`This role may not see this. ${source.error?.message}`);
  if (source.unsupported) return empty("The release of this node does not record this.");
  if (!source.rows) return empty(source.error ? "This could not be loaded." : "Loading…");
  return h("div.loaded", {},
    !source.current && h("p.dated", {}, badge("warning", `Not current: as of ${clock(source.loadedAt)}`)),
    h(source.current ? "div.stack" : "div.stack.stale", {}, render(source.rows)));
}
