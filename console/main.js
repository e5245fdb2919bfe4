// The frame around the pages: the session, routing by the URL's fragment, and polling.
import {execute, forgetCredentials, hasCredentials, loginSignal, QueryError} from "./api.js";
import {byId, h, patch} from "./dom.js";
import {capitalized, clock} from "./format.js";
import {Host} from "./host.js";
import {JobsPage} from "./jobs.js";
import {focusLogin, loginForm} from "./login.js";
import {named} from "./names.js";
import {NodesPage} from "./nodes.js";
import {OverviewPage} from "./overview.js";
import {newDraft, QueryPage} from "./query.js";
import {StatementsPage} from "./statements.js";
import {TablesPage} from "./tables.js";
import {themeButton} from "./theme.js";
import {badge, banner, button, empty} from "./widgets.js";

/** @import {Draft} from "./query.js" */
/**
 * @typedef {object} Page
 * @property {string} title In lower case, it is also the URL's fragment.
 * @property {() => import("./source.js").Source[]} sources What is polled while the page is visible.
 * @property {() => import("./dom.js").Child[]} render
 * @property {(parameters: URLSearchParams) => void} [open]
 * @property {() => void} [afterRender]
 * @property {boolean} [isStatic] Its results do not refresh themselves.
 */

/**
 * The pages hold all that a role has read, so nothing of it outlives the session.
 * @type {{role: string, cluster: string, host: Host, draft: Draft, pages: Page[], page: Page} | undefined}
 */
let session;
/** The editor of a login that the node has ended. Only the same role gets it back. @type {{role: string, draft: Draft} | undefined} */
let interrupted;
let needsLogin = false;
let connectError = "";
let renderedFreshness = "";

async function connect() {
  const signal = loginSignal();
  try {
    const {role, rows} = await execute({query: "SELECT cluster_name FROM system.local", consistency: "ONE"});
    const host = new Host();
    await host.poll();
    if (signal.aborted) return;
    const draft = interrupted?.role === role ? interrupted.draft : newDraft();
    const pages = [new OverviewPage(), new NodesPage(), new TablesPage(), new StatementsPage(), new JobsPage(), new QueryPage(draft)];
    session = {role, cluster: rows?.[0][0], host, draft, pages, page: pages[0]};
    interrupted = undefined;
  } catch (error) {
    const {status, message} = QueryError.from(error);
    if (signal.aborted || status === 401) return;
    connectError = message;
    if (!needsLogin) setTimeout(connect, 5000);
  }
  route();
}

/** Ends the session and its requests, without waiting for the node. @param {string} error */
function showLogin(error) {
  forgetCredentials();
  session = undefined;
  needsLogin = true;
  connectError = error;
  render();
  focusLogin();
}

/** @param {string} error The node's reason, or empty if the request had no credentials. */
function onUnauthenticated(error) {
  if (session && error) {
    interrupted = {role: session.role, draft: session.draft};
    showLogin(`The node no longer accepts this login, as after a change of the password. Log in again.\n${capitalized(error)}`);
  } else if (session || error || !needsLogin) {
    showLogin(error);
  }
}

function logOut() {
  showLogin("");
  // The node may admit clients without a login.
  connect();
}

function route() {
  if (session) {
    const [name, parameters] = location.hash.slice(1).split("?");
    session.page = session.pages.find(page => page.title.toLowerCase() === name) ?? session.pages[0];
    session.page.open?.(new URLSearchParams(parameters));
  }
  render();
  poll();
}

function freshness() {
  return String(session?.page.sources().map(source => Boolean(source.current)));
}

function poll() {
  if (!session || document.hidden) return;
  session.host.poll();
  for (const source of session.page.sources()) source.poll();
  if (freshness() !== renderedFreshness) render();
}

function bar() {
  return [
    h("div.brand", {}, h("img", {src: "icon.svg", alt: ""}), h("b", {}, "Tholos"),
      session && badge("unknown", `Cluster ${session.cluster}`)),
    session && h("nav", {"aria-label": "Pages"}, session.pages.map(page =>
      h("a", {href: `#${page.title.toLowerCase()}`, "aria-current": page === session?.page && "page"}, page.title))),
    h("div.toolbar.end", {},
      session && session.role !== "anonymous" && h("span.note", {title: "Role"}, session.role),
      themeButton(),
      session && hasCredentials() && button("Log out", logOut),
      session && !hasCredentials() && session.page.sources().some(source => source.denied) && button("Log in", () => showLogin(""))),
  ];
}

/** Each missing node has a warning, and those of a whole rack would fill the window. @param {string[]} warnings */
function warningBanners(warnings) {
  if (warnings.length <= 3) return warnings.map(warning => banner("warning", warning));
  return h("details.banner.warning", {},
    h("summary", {}, `${capitalized(warnings[0])} (and ${warnings.length - 1} more warnings)`),
    warnings.slice(1).map(warning => h("p", {}, capitalized(warning))));
}

/** @param {{page: Page, host: Host}} session */
function framed({page, host}) {
  const sources = page.sources().filter(source => !source.denied && !source.unsupported);
  const errors = new Set(sources.flatMap(source => source.error?.message ?? []).map(named));
  const warnings = new Set(sources.flatMap(source => source.warnings).map(named));
  const isCurrent = sources.length > 0 && sources.every(source => source.current);
  return h("div.stack", {"data-key": page.title},
    h("div.toolbar.spread", {}, h("h1", {}, page.title),
      errors.size > 0 && badge("critical", "Retrying"),
      isCurrent && !page.isStatic && h("small", {}, `Updated ${clock(Math.max(...sources.map(source => source.loadedAt)))}`)),
    [...errors].map(error => banner("critical", error)),
    sources.some(source => source.error?.isUnanswered) && host.advice(),
    warningBanners([...warnings]),
    page.render());
}

function render() {
  renderedFreshness = freshness();
  document.title = session ? `${session.page.title} · ${session.cluster} · Tholos` : "Tholos";
  patch(byId("bar"), bar());
  if (session) patch(byId("page"), framed(session));
  else if (needsLogin) patch(byId("page"), loginForm(connectError, interrupted?.role ?? "", connect));
  else patch(byId("page"), connectError && banner("critical", connectError), empty("Connecting…"));
  session?.page.afterRender?.();
}

addEventListener("redraw", render);
addEventListener("unauthenticated", event => onUnauthenticated(/** @type {CustomEvent<string>} */ (event).detail));
addEventListener("hashchange", () => {
  route();
  scrollTo(0, 0);
  if (document.activeElement === document.body) byId("page").focus({preventScroll: true});
});
document.addEventListener("visibilitychange", poll);
setInterval(poll, 250);
render();
connect();
