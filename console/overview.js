// The Overview page: health, the doctor's findings, failed requests, and activity.
import {Activity} from "./activity.js";
import {h, redraw} from "./dom.js";
import {ago, bytes, capitalized, millis, MISSING, number, percent, plural, tableName} from "./format.js";
import {figure, Grid, text} from "./grid.js";
import {named, nodesView} from "./names.js";
import {sicknessBanners} from "./nodes.js";
import {optionalView, view} from "./source.js";
import {badge, button, card, loaded, tile} from "./widgets.js";

/** @import {Row} from "./api.js" */
/** @import {Source} from "./source.js" */

const SEVERITIES = ["critical", "warning", "notice"];
// These come first within a severity, as in the doctor. The folded list shows one finding of each.
const FIRST_CHECKS = ["failing_requests", "node_down", "node_isolated"];
// Errors of other kinds can repeat parts of a statement.
const REPLICA_ERRORS = ["unavailable", "timeout", "failure", "overloaded", "uncertain", "truncate", "not a replica"];
const FINDINGS_SHOWN = 3;
const ITEMS_SHOWN = 4;

/** "Healthy" needs current and complete responses from both sources. @param {Source} nodes @param {Source} findings */
function healthTile(nodes, findings) {
  const {down, withdrawn, sick} = Object.groupBy(nodes.current ?? [], node =>
    node.withdrawn ? "withdrawn" : !node.up ? "down" : node.sickness ? "sick" : "healthy");
  const [critical, warnings, notices] = SEVERITIES.map(severity => findings.current?.filter(row => row.severity === severity).length);
  if (critical) return tile("Health", "Critical", plural(critical, "critical finding"), "critical");
  if (down) return tile("Health", "Degraded", `${plural(down.length, "node")} down`, "critical");
  if (withdrawn) return tile("Health", "Degraded", `${plural(withdrawn.length, "node")} withdrawn`, "critical");
  if (warnings) return tile("Health", "Warning", plural(warnings, "warning"), "warning");
  if (sick) return tile("Health", "Warning", plural(sick.length, "sick node"), "warning");
  if (findings.denied) return tile("Health", "Unknown", "This role may not see findings", "unknown");
  if (!nodes.current || !findings.current) return tile("Health", "Unknown", "No current report", "unknown");
  if (nodes.warnings.length || findings.warnings.length) return tile("Health", "Unknown", "The report is incomplete", "unknown");
  return tile("Health", "Healthy", notices ? plural(notices, "notice") : "No findings", "good");
}

/** The doctor's order. @param {Row[]} findings */
function worstFirst(findings) {
  const rank = (/** @type {Row} */ row) => [...FIRST_CHECKS, row.check_name].indexOf(row.check_name);
  return SEVERITIES.flatMap(severity => findings.filter(row => row.severity === severity).sort((a, b) => rank(a) - rank(b)));
}

/**
 * The errors of a sample include invalid statements, so the doctor decides whether requests fail.
 * @param {Row[]} findings @param {Row | undefined} sample
 */
function failureBanner(findings, sample) {
  const failing = worstFirst(findings).find(row => row.check_name === "failing_requests");
  if (!failing) return undefined;
  const errors = sample?.errors_per_second;
  return h(`p.banner.headline.${failing.severity}`, {role: "alert"}, !errors ? "Requests have failed in the last minute."
    : `${percent(Math.min(1, errors / (sample.reads_per_second + sample.writes_per_second)))} of requests fail.`);
}

/** @param {Row[] | undefined} nodes @param {Row | undefined} sample */
function figureTiles(nodes, sample) {
  return [
    tile("Nodes up", nodes ? `${nodes.filter(node => node.up).length} of ${nodes.length}` : MISSING,
      nodes ? plural(new Set(nodes.map(node => node.datacenter)).size, "datacenter") : ""),
    tile("Requests per second", number(sample && sample.reads_per_second + sample.writes_per_second),
      sample ? `${number(sample.errors_per_second)} failed` : ""),
    tile("Read p99", millis(sample?.read_p99th_ms), `Write p99 ${millis(sample?.write_p99th_ms)}`),
    tile("Data", bytes(nodes?.reduce((sum, node) => sum + node.load_bytes, 0)), "All replicas"),
  ];
}

/** @param {number} count @param {string} summary @param {Element} list */
function foldedIfLong(count, summary, list) {
  return count > ITEMS_SHOWN ? h("details", {}, h("summary.note", {}, summary), list) : count > 0 && list;
}

/** The node serves the runbooks beside the console's files. @param {string} advice */
function withRunbookLinks(advice) {
  return advice.split(/docs\/runbooks\/([a-z-]+\.md)/).map((part, i) => i % 2 ? h("a", {href: part, target: "_blank"}, part) : part);
}

/** @param {Row} row */
function finding(row) {
  const [commands, nodes] = [row.commands ?? [], row.nodes ?? []];
  return h("article.finding", {"data-key": `${row.check_name} ${row.subject} ${row.partition_key}`},
    badge(row.severity, capitalized(row.severity)),
    h("div", {},
      h("h3", {}, capitalized(row.check_name.replace(/[-_]/g, " ")), " ", h("code", {}, `${named(row.subject)} ${row.partition_key}`)),
      h("p", {}, named(row.evidence)),
      h("p.note", {}, withRunbookLinks(named(row.advice ?? ""))),
      foldedIfLong(commands.length, plural(commands.length, "command"), h("pre", {}, commands.join("\n"))),
      foldedIfLong(nodes.length, `Reported by ${nodes.length} nodes`, h("small", {}, `Reported by ${nodes.map(named).join(", ")}`))));
}

export class OverviewPage {
  title = "Overview";
  #nodes = nodesView();
  #findings = view("findings", 10_000);
  #failures = optionalView("failures", 10_000);
  #activity = new Activity(this.#nodes);
  #showsAll = false;
  #failureGrid = new Grid({
    noun: "failures",
    key: row => `${row.kind} ${row.datacenter} ${tableName(row)}`,
    whenEmpty: "",
    sortBy: "Last minute",
    pageRows: 5,
    columns: [
      text("Kind", "kind"),
      {title: "Table", value: tableName},
      text("Datacenter", "datacenter"),
      figure("Last minute", "last_minute"),
      figure("Total", "total"),
      figure("Latest", "last_at", ago),
      {title: "Last error", kind: "code", value: row => REPLICA_ERRORS.includes(row.kind) ? named(row.last_error) : row.last_error},
    ],
  });

  sources() {
    return [this.#nodes, this.#findings, this.#failures, ...this.#activity.sources()];
  }

  render() {
    return [
      failureBanner(this.#findings.current ?? [], this.#activity.latestSample),
      sicknessBanners(this.#nodes.current ?? []),
      h("div.tiles", {}, healthTile(this.#nodes, this.#findings), figureTiles(this.#nodes.current, this.#activity.latestSample)),
      card("Findings", loaded(this.#findings, rows => this.#findingList(rows))),
      Boolean(this.#failures.rows?.length) && card("Failed requests", loaded(this.#failures, rows => this.#failureGrid.render(rows))),
      ...this.#activity.render(),
    ];
  }

  afterRender() {
    this.#activity.draw();
  }

  /** @param {Row[]} rows */
  #findingList(rows) {
    if (rows.length === 0) {
      return h("p.note", {}, this.#findings.warnings.length ? "No findings, but the report is incomplete." : "The doctor found nothing.");
    }
    const sorted = worstFirst(rows);
    const leading = FIRST_CHECKS.map(check => sorted.find(row => row.check_name === check));
    const folded = sorted.filter((row, i) => i < FINDINGS_SHOWN || leading.includes(row));
    const shown = this.#showsAll ? sorted : folded;
    return [
      ...shown.map(finding),
      rows.length > folded.length && h("div", {}, button(this.#showsAll ? "Show fewer" : `Show all ${rows.length} findings`, () => {
        this.#showsAll = !this.#showsAll;
        redraw();
      })),
    ];
  }
}
