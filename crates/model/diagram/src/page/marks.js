"use strict";
// The marks of a picture. The page of a run and the lab both have these functions.

// Each mark with the events that it stands for, of a message those of both its ends. They are
// positions in the list of events, and the first and the last of them are known.
function marks(picture) {
  return [...picture.querySelectorAll(".event")].map((node) => {
    const { at, to, all, lost } = node.dataset;
    const events = (all ? all.split(" ") : [at, to ?? at]).map(Number);
    const [first, last] = [Math.min(...events), Math.max(...events)];
    return { node, events, first, last, isLabel: Boolean(all), isLost: lost !== undefined };
  });
}

// Whether a mark is part of what led to something. A message is if both its ends are, and a label,
// which may stand for several, if one of them is.
function led({ events, isLabel, isLost }, cone) {
  return isLabel ? events.some((at) => cone.has(at)) : !isLost && events.every((at) => cone.has(at));
}

// Gives each mark the classes that `classes` says it is in. A long run has many marks, and few of
// them change from one step to the next.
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

// Pictures with fewer marks than this are painted as a whole.
const MANY = 1000;

// A function that leaves out what is far from the part of a picture that its box shows, so that a
// long run is painted as fast as a short one. It is to be called whenever the box scrolls. The
// style sheet hides what is `far`.
function sifter(box, picture, all) {
  if (all.length < MANY) return () => {};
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
