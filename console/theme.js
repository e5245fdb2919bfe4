// The theme follows the system until the user chooses one. That choice is all that the console stores in the browser.
import {redraw} from "./dom.js";
import {button} from "./widgets.js";

const system = matchMedia("(prefers-color-scheme: dark)");
const {dataset} = document.documentElement;

/** @param {(storage: Storage) => void} use */
function withStorage(use) {
  try {
    use(localStorage);
  } catch {
    // If the browser forbids storage, the choice lasts until the page is reloaded.
  }
}

withStorage(storage => { dataset.theme = storage.getItem("theme") ?? ""; });
system.addEventListener("change", redraw);

export function themeButton() {
  const isDark = dataset.theme ? dataset.theme === "dark" : system.matches;
  return button(isDark ? "Light theme" : "Dark theme", () => {
    const other = isDark ? "light" : "dark";
    const theme = dataset.theme = isDark === system.matches ? other : "";
    withStorage(storage => storage.setItem("theme", theme));
    redraw();
  });
}
