//! Checks the files in `packaging` against the guides that use them.

use crate::disasters::bash;

fn read(path: &str) -> String {
    let root = concat!(env!("CARGO_MANIFEST_DIR"), "/../../..");
    std::fs::read_to_string(format!("{root}/{path}")).expect("it is in the repository")
}

/// The unit once had its configuration in `/etc`, where the guide's `data = "p0"` is read-only.
#[test]
fn the_unit_starts_the_member_of_the_guide_within_its_writable_folder() {
    let (unit, guide) =
        (read("packaging/quorate.service"), read("docs/how-to/operate-the-store.md"));
    let setting = |name| unit.lines().find_map(|line| line.strip_prefix(name)).expect(name);
    let state = format!("/var/lib/{}", setting("StateDirectory="));
    let command = setting("ExecStart=");
    let config = command.split(' ').find(|word| word.ends_with(".toml")).expect("it names one");
    assert!(config.starts_with(&state) && guide.contains(&format!("p0.toml {config}")), "{config}");

    // The working folder stands for the state, and loopback for the three machines.
    let file = guide.split("```text\n").find(|block| block.starts_with("   protocol = "));
    let (file, _) = file.and_then(|block| block.split_once("```")).expect("the guide has it");
    let file = file.replace("10.77.0.", "127.0.0.");
    let file = file.replace("2379", "$PORT").replace("2380", "$((PORT + 1))");
    let (config, command) = (config.replace(&state, "state"), command.replace(&state, "state"));
    let command = command.replace("/usr/local/bin/", "");
    let script = format!(
        "quorate-store certs state/keys --cluster 36f30386eb7757ac
         cat >{config} <<END\n{file}\nEND
         for QUORATE_START in --new ''; do
             : >log; {command} 2>log &
             until grep -q 'serving clients' log; do
                 kill -0 $! || {{ cat log; exit 1; }}; sleep 0.05
             done
             kill $!; wait $!
         done
         [ -d state/p0/log ]; [ \"$(echo *)\" = 'log state' ]"
    );
    bash(&["-exc", &script]);
}

/// The job once ran `quorate` in an image that had only `quorate-store`.
#[test]
fn the_image_has_the_program_that_the_job_runs() {
    let (image, guide) = (read("packaging/Containerfile"), read("docs/how-to/many-machines.md"));
    let job = guide.split("```").find(|block| block.starts_with("yaml")).expect("the guide has it");
    let sweep = job.lines().find_map(|line| line.trim().split_once(" sweep "));
    let (program, _) = sweep.expect("the job is a sweep");
    let copied =
        image.lines().find_map(|line| line.strip_prefix("COPY ")).expect("it has programs");
    assert!(copied.split(' ').any(|file| file == format!("target/release/{program}")), "{copied}");
    assert!(copied.ends_with(" /usr/local/bin/"), "{copied}");
}
