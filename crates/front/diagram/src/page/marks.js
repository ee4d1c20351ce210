"use strict";
// Helpers for the marks of a diagram, the SVG elements that represent events. Shared by the page of
// a run and the lab.

// Returns each mark with the indices of its events (for a message, both ends), and the lowest and
// highest of these indices.
function marks(picture) {
  return [...picture.querySelectorAll(".event")].map((node) => {
    const { at, to, all, lost } = node.dataset;
    const events = (all ? all.split(" ") : [at, to ?? at]).map(Number);
    const [first, last] = [Math.min(...events), Math.max(...events)];
    return { node, events, first, last, isLabel: Boolean(all), isLost: lost !== undefined };
  });
}

// Returns whether a mark is in the causal past `cone`. A message is if both its ends are; a label,
// which may represent several events, is if any of them is.
function led({ events, isLabel, isLost }, cone) {
  return isLabel ? events.some((at) => cone.has(at)) : !isLost && events.every((at) => cone.has(at));
}

// Sets the CSS classes that `classes` returns for each mark. Only changed classes are written,
// because a long run has many marks and few change per step.
function paintMarks(all, classes) {
  for (const mark of all) {
    const wanted = classes(mark);
    mark.classes ??= {};
    for (const name in wanted) {
      if (Boolean(mark.classes[name]) === wanted[name]) continue;
      mark.node.classList.toggle(name, wanted[name]);
      mark.classes[name] = wanted[name];
    }
  }
}

// Diagrams with fewer marks than this are rendered in full.
const CULL_THRESHOLD = 1000;

// Returns a function that hides the marks far outside the viewport, so that a long run renders as
// fast as a short one. Call it whenever `box` scrolls. It sets the class `far`, which the style
// sheet hides.
function sifter(box, picture, all) {
  if (all.length < CULL_THRESHOLD) return () => {};
  const places = all.map(({ node }) => {
    const { x, width } = node.getBBox();
    return [x, x + width];
  });
  const hidden = all.map(() => false);
  return () => {
    const scale = picture.viewBox.baseVal.width / picture.clientWidth;
    const [start, wide] = [box.scrollLeft * scale, box.clientWidth * scale];
    places.forEach(([from, to], index) => {
      const isFar = to < start - wide || from > start + 2 * wide;
      if (isFar === hidden[index]) return;
      all[index].node.classList.toggle("far", isFar);
      hidden[index] = isFar;
    });
  };
}
