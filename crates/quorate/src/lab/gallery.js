// The gallery dialog: lists the exercises, errata and scenarios by title.
import { $, button, element } from "./dom.js";

// `learn` opens an exercise by name, `tell` opens an erratum, and `show` runs a scenario.
export async function openGallery(ask, learn, tell, show) {
  const lists = [["exercise"], ["errata"], ["list", "--scenarios"]];
  const [exercises, errata, scenarios] =
    await Promise.all(lists.map((words) => ask([...words, "--format", "json"])));
  const item = (title, open, about) => {
    const act = () => { $("gallery").close(); open(); };
    const node = button(title, act, { class: "link" });
    return element("li", {}, node, element("span", { class: "quiet" }, about));
  };
  $("exercises").replaceChildren(...JSON.parse(exercises.out).exercises.map(({ name, title }) =>
    item(title, () => learn(name), "")));
  $("errata").replaceChildren(...JSON.parse(errata.out).errata.map((one) =>
    item(one.title, () => tell(one), ` (${one.year}: ${one.breaks.join(", ")})`)));
  $("scenarios").replaceChildren(...JSON.parse(scenarios.out).scenarios.map((one) =>
    item(one.title, () => show(one.name), ` (${one.protocol}: ${one.expect})`)));
  $("gallery").showModal();
}
