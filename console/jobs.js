// The Jobs page: the background jobs of all nodes, the failing ones first.
import {h} from "./dom.js";
import {ago, capitalized, millis} from "./format.js";
import {figure, Grid, text} from "./grid.js";
import {optionalView} from "./source.js";
import {badge, card, loaded} from "./widgets.js";

/** @type {Record<string, import("./widgets.js").Tone>} */
const TONES = {failing: "critical", running: "notice"};

export class JobsPage {
  title = "Jobs";
  #jobs = optionalView("jobs", 10_000);
  #grid = new Grid({
    noun: "jobs",
    key: job => `${job.name} ${job.node}`,
    whenEmpty: "No job has been started yet.",
    sortBy: "State",
    columns: [
      text("Job", "name"),
      text("Node", "node"),
      {title: "State", value: job => job.state === "failing" ? job.state : `ok ${job.name} ${job.state}`,
        render: job => badge(TONES[job.state] ?? "good", capitalized(job.state))},
      figure("Steps", "steps"),
      figure("Failures", "failures"),
      figure("Time", "total_ms", millis),
      {...text("Last success", "last_success_at"), render: job => ago(job.last_success_at)},
      {...text("Last error", "last_error", "code"),
        render: job => job.last_error && h("span", {}, `${ago(job.last_error_at)}: ${job.last_error}`)},
    ],
  });

  sources() {
    return [this.#jobs];
  }

  render() {
    return [card("Background jobs", loaded(this.#jobs, jobs => this.#grid.render(jobs)))];
  }
}
