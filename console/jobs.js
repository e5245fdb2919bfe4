// The Jobs page: the running ring change, and the background jobs of all nodes. Those that fail or run come first.
import {h} from "./dom.js";
import {ago, capitalized, collator, millis} from "./format.js";
import {figure, Grid, nodeColumn, text} from "./grid.js";
import {named, nodesView} from "./names.js";
import {streaming} from "./nodes.js";
import {optionalView, view} from "./source.js";
import {sstableTasks} from "./tables.js";
import {badge, card, loaded} from "./widgets.js";

/** @type {Record<string, import("./widgets.js").Tone>} */
const TONES = {failing: "critical", running: "notice"};
const STATES = ["failing", "running", "waiting", "ended"];

/** The node keeps a job's last error after the job has recovered. @param {import("./api.js").Row} job */
function lastError({state, last_error: error, last_error_at: failedAt, last_success_at: succeededAt}) {
  if (!error) return undefined;
  const text = `${ago(failedAt)}: ${named(error)}`;
  return state !== "failing" && succeededAt >= failedAt ? h("details", {}, h("summary.note", {}, "Recovered"), text) : h("span", {}, text);
}

export class JobsPage {
  title = "Jobs";
  #jobs = optionalView("jobs", 10_000);
  #nodes = nodesView();
  #tasks = view("sstable_tasks");
  #grid = new Grid({
    noun: "jobs",
    key: job => `${job.name} ${job.node}`,
    whenEmpty: "No job has been started yet.",
    sortBy: "State",
    columns: [
      text("Job", "name"),
      nodeColumn("Node"),
      {...text("State", "state"), order: job => STATES.indexOf(job.state),
        render: job => badge(TONES[job.state] ?? "good", capitalized(job.state))},
      figure("Steps", "steps"),
      figure("Failures", "failures"),
      figure("Time", "total_ms", millis),
      {...text("Last success", "last_success_at"), render: job => ago(job.last_success_at)},
      {title: "Last error", kind: "code", value: job => named(job.last_error), render: lastError},
    ],
  });

  sources() {
    return [this.#nodes, this.#tasks, this.#jobs];
  }

  render() {
    return [
      loaded(this.#nodes, nodes => streaming(nodes) || card("Streaming", h("p.note", {}, "No ring change is under way."))),
      card("Tasks on this node", loaded(this.#tasks, sstableTasks)),
      card("Background jobs", loaded(this.#jobs, jobs => this.#grid.render(jobs.toSorted((a, b) => collator.compare(a.name, b.name))))),
    ];
  }
}
