// Figures as people read them. A missing figure is a dash, never a zero.

/** @typedef {number | null | undefined} Figure */

export const MISSING = "–";
const whole = new Intl.NumberFormat("en", {maximumFractionDigits: 0});
const rounded = new Intl.NumberFormat("en", {maximumSignificantDigits: 3});
export const collator = new Intl.Collator("en", {numeric: true});
let clockOffsetMs = 0;

/** @param {Figure} value */
export function number(value) {
  return value == null ? MISSING : (value >= 100 ? whole : rounded).format(value);
}

/** @param {number} count @param {string} noun */
export function plural(count, noun) {
  return `${number(count)} ${noun}${count === 1 ? "" : "s"}`;
}

/** @param {Figure} value */
export function bytes(value) {
  if (value == null) return MISSING;
  const power = Math.min(5, Math.floor(Math.log2(Math.max(value, 1)) / 10));
  return `${number(value / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB", "PiB"][power]}`;
}

/** @param {Figure} value */
export function millis(value) {
  if (value == null) return MISSING;
  return value >= 1000 ? `${number(value / 1000)} s` : `${number(value)} ms`;
}

/** @param {Figure} ratio */
export function percent(ratio) {
  return ratio == null ? MISSING : `${number(100 * ratio)}%`;
}

/** @param {Figure} seconds */
export function duration(seconds) {
  if (seconds == null) return MISSING;
  if (seconds < 120) return `${Math.max(0, Math.floor(seconds))} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86_400)} days`;
}

/** @param {string} timestamp As in CQL's JSON: "2026-01-31 12:00:00.000Z". */
export function epochMillis(timestamp) {
  return Date.parse(timestamp.replace(" ", "T"));
}

/** @param {number} offsetMs How far the node's clock is ahead of the browser's. */
export function setClockOffset(offsetMs) {
  clockOffsetMs = offsetMs;
}

/** The time by the node's clock, which stamps all rows. */
export function nodeNow() {
  return Date.now() + clockOffsetMs;
}

/** @param {string | null} timestamp */
export function ago(timestamp) {
  return timestamp ? `${duration((nodeNow() - epochMillis(timestamp)) / 1000)} ago` : "Never";
}

/** @param {number} epochMs */
export function clock(epochMs) {
  return new Date(epochMs).toLocaleTimeString("en-GB");
}

/** @param {number} epochMs */
export function dayAndClock(epochMs) {
  return `${new Date(epochMs).toLocaleDateString("en-GB", {weekday: "short"})} ${clock(epochMs)}`;
}

/** @param {string} text */
export function capitalized(text) {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** @param {import("./api.js").Row} row */
export function tableName(row) {
  return [row.keyspace_name, row.table_name].filter(Boolean).join(".") || MISSING;
}
