// The statuses of requirements. Their words come from the program.

/** Returns true if a run violates a requirement, whether or not the protocol promises it. @param {Q.Judged} requirement */
export const isViolated = ({ status }) => status === "violated" || status === "outside-assumption";

/**
 * Groups requirements by their status, each group with a text such as "✓ proved: agreement, integrity". What no run
 * has exercised gets no tick.
 * @param {Q.Judged[]} requirements
 */
export function byStatus(requirements) {
  const groups = [];
  for (const status of new Set(requirements.map((requirement) => requirement.status))) {
    const members = requirements.filter((requirement) => requirement.status === status);
    const isKept = status === "proved" || status === "tested";
    const names = members.map(({ name }) => name).join(", ");
    groups.push({ isKept, members, text: `${isKept ? "✓ " : ""}${members[0].words}: ${names}` });
  }
  return groups.sort((first, second) => Number(second.isKept) - Number(first.isKept));
}
