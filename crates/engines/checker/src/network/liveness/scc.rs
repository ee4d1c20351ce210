//! Strongly connected components (Tarjan 1972), without recursion.

use rustc_hash::FxHashMap;

/// The DFS index, low-link and stack membership of a visited node.
#[derive(Clone, Copy)]
struct TarjanMark {
    index: u32,
    low: u32,
    on_stack: bool,
}

/// Returns the strongly connected components reachable from `nodes`.
pub(crate) fn components(nodes: &[u32], edges: &FxHashMap<u32, Vec<u32>>) -> Vec<Vec<u32>> {
    let mut marks: FxHashMap<u32, TarjanMark> = FxHashMap::default();
    let mut stack = Vec::new();
    let mut found = Vec::new();
    for root in nodes {
        if marks.contains_key(root) {
            continue;
        }
        let mut call_stack = vec![(*root, 0usize)];
        while let Some((node, next)) = call_stack.pop() {
            if next == 0 {
                let index = marks.len() as u32;
                marks.insert(node, TarjanMark { index, low: index, on_stack: true });
                stack.push(node);
            }
            let targets = edges.get(&node).map_or(&[][..], Vec::as_slice);
            if next > 0 {
                let low = marks[&targets[next - 1]];
                update_low_link(&mut marks, node, low.on_stack.then_some(low.low));
            }
            if let Some(target) = targets.get(next) {
                call_stack.push((node, next + 1));
                if !marks.contains_key(target) {
                    call_stack.push((*target, 0));
                }
                continue;
            }
            let TarjanMark { index, low, .. } = marks[&node];
            if index == low {
                found.push(pop_component(&mut marks, &mut stack, node));
            }
        }
    }
    found
}

fn update_low_link(marks: &mut FxHashMap<u32, TarjanMark>, node: u32, low: Option<u32>) {
    if let (Some(mark), Some(low)) = (marks.get_mut(&node), low) {
        mark.low = mark.low.min(low);
    }
}

/// Pops one component off Tarjan's stack, down to and including its root `first`.
fn pop_component(
    marks: &mut FxHashMap<u32, TarjanMark>,
    stack: &mut Vec<u32>,
    first: u32,
) -> Vec<u32> {
    let mut component = Vec::new();
    while let Some(node) = stack.pop() {
        if let Some(mark) = marks.get_mut(&node) {
            mark.on_stack = false;
        }
        component.push(node);
        if node == first {
            break;
        }
    }
    component
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sorted_components(edges: &[(u32, u32)], nodes: u32) -> Vec<Vec<u32>> {
        let mut out: FxHashMap<u32, Vec<u32>> = FxHashMap::default();
        for (from, to) in edges {
            out.entry(*from).or_default().push(*to);
        }
        let nodes: Vec<u32> = (0..nodes).collect();
        let mut all = components(&nodes, &out);
        all.iter_mut().for_each(|one| one.sort_unstable());
        all.sort();
        all
    }

    #[test]
    fn mutually_reachable_nodes_share_a_component() {
        assert_eq!(
            sorted_components(&[(0, 1), (1, 2), (0, 2)], 3),
            [vec![0], vec![1], vec![2]],
            "a join"
        );
        assert_eq!(
            sorted_components(&[(0, 1), (1, 0), (1, 2), (2, 3), (3, 2)], 4),
            [vec![0, 1], vec![2, 3]]
        );
        assert_eq!(
            sorted_components(&[(0, 1), (1, 2), (2, 0), (3, 3)], 4),
            [vec![0, 1, 2], vec![3]]
        );
        let chain: Vec<(u32, u32)> = (0..200_000).map(|at| (at, at + 1)).collect();
        assert_eq!(sorted_components(&chain, 200_001).len(), 200_001, "no stack overflow");
    }
}
