//! The `exercise` command: poses a task to solve by hand, checks the student's answer, and shows
//! the verdict of an exhaustive search if the task is impossible.

mod base_run;
mod check_answer;
mod grading;
mod handed_in;
mod possible_traitors;
mod run_diff;
mod scene;
mod solution;
mod toml_format;
mod worksheet;

use clap::Args;
use quorate_catalogue::Catalogue;

use serde_json::{Value as Json, json};

use self::grading::ExerciseGrade;
pub(crate) use self::handed_in::{GradeArgs, grade, is_exercise};
pub(crate) use self::scene::Scene;
use self::toml_format::StudentExercise;
pub(crate) use self::toml_format::{names, read};

use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::output::OutputFormat;
use quorate_cli::output::print;

/// The options of the `exercise` command, which poses tasks to students and checks their answers.
#[derive(Args, Debug)]
pub(crate) struct ExerciseArgs {
    /// A built-in exercise, or a file [default: list all]
    #[arg(value_name = "NAME|FILE")]
    subject: Option<String>,
    /// Check an answer: the arguments of a run, the names of processes, or `impossible`
    #[arg(long, value_name = "ANSWER", allow_hyphen_values = true)]
    answer: Option<String>,
    /// Print the solution too
    #[arg(long, conflicts_with = "answer")]
    solution: bool,
    /// The name of the student, which selects the variant of the task
    #[arg(long, value_name = "NAME")]
    student: Option<String>,
    /// Output format
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    format: OutputFormat,
}

/// Lists exercises, prints one, or checks an answer: the exit code is 1 if it is wrong.
pub(crate) fn exercise(catalogue: &Catalogue, args: &ExerciseArgs) -> Result<u8, CommandError> {
    let Some(subject) = &args.subject else {
        print(&list(args.format)?)?;
        return Ok(exit::AS_EXPECTED);
    };
    let exercise = read(subject, args.student.as_deref())?;
    if let Some(answer) = &args.answer {
        let ExerciseGrade { solved, text } =
            check_answer::check(catalogue, &exercise.task, answer)?;
        print(&match args.format {
            OutputFormat::Text => {
                format!("{}: {text}\n", if solved { "solved" } else { "not solved" })
            }
            OutputFormat::Json => format!("{}\n", json!({"solved": solved, "text": text})),
        })?;
        return Ok(if solved { exit::AS_EXPECTED } else { exit::NOT_AS_EXPECTED });
    }
    print(&match (args.format, args.solution) {
        (OutputFormat::Text, solved) => sheet(catalogue, subject, &exercise, solved)?,
        (OutputFormat::Json, false) => {
            format!("{}\n", worksheet::json(catalogue, subject, &exercise)?)
        }
        (OutputFormat::Json, true) => {
            format!("{}\n", solution::solve(catalogue, &exercise.task)?.json()?)
        }
    })?;
    Ok(exit::AS_EXPECTED)
}

/// Returns the TOML source of an exercise for the lab, with its solution only if `solved`.
///
/// It is `None` if even the task's run would give the answer away.
#[cfg(feature = "lab")]
pub(crate) fn source(subject: &str, solved: bool) -> Result<Option<String>, CommandError> {
    let is_secret = !read(subject, None)?.task.seen.is_empty();
    let text = toml_format::text(subject)?;
    if solved || is_secret {
        return Ok(solved.then_some(text));
    }
    let mut table: toml::Table = text.parse().unwrap_or_default();
    if let Some(toml::Value::Table(task)) = table.get_mut("task") {
        task.retain(|key, _| key != "solution" && key != "lesson");
    }
    // A variant may hold a part of the solution, which nothing uses any more.
    let rest = table.to_string();
    if let Some(toml::Value::Table(variants)) = table.get_mut("variants") {
        variants.retain(|key, _| rest.contains(&format!("{{{key}}}")));
    }
    Ok(Some(table.to_string()))
}

#[cfg(feature = "lab")]
pub(crate) use self::worksheet::json as lab_json;

/// Renders an exercise as Markdown, with its solution if `solved`.
pub(crate) fn sheet(
    catalogue: &Catalogue,
    subject: &str,
    exercise: &StudentExercise,
    solved: bool,
) -> Result<String, CommandError> {
    let mut text = worksheet::markdown(catalogue, subject, exercise)?;
    if solved {
        let solution = solution::solve(catalogue, &exercise.task)?;
        text.push_str(&solution.markdown(&exercise.task.lesson));
    }
    Ok(text)
}

fn list(format: OutputFormat) -> Result<String, CommandError> {
    let all = toml_format::all()?;
    let entry = |(name, StudentExercise { title, story, .. }): &(&str, StudentExercise)| {
        let scenes = story.len();
        json!({"name": name, "title": title, "scenes": scenes})
    };
    let width = all.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    Ok(match format {
        OutputFormat::Json => {
            let entries: Vec<Json> = all.iter().map(entry).collect();
            let all = json!({"schema": "quorate/exercises", "version": 1, "exercises": entries});
            format!("{all}\n")
        }
        OutputFormat::Text => {
            let line =
                |(name, one): &(&str, StudentExercise)| format!("{name:<width$}  {}\n", one.title);
            let lines: String = all.iter().map(line).collect();
            format!(
                "{lines}\n`quorate exercise NAME` prints one, and `quorate lab NAME` opens it.\n"
            )
        }
    })
}

#[cfg(test)]
mod tests {
    use quorate_catalogue::Catalogue;

    use super::check_answer::check;
    use super::grading::grade;
    use super::run_diff::{execute, split};
    use super::solution::solve;
    use super::toml_format::{ExerciseGoal, all};

    #[test]
    fn every_exercise_has_a_valid_solution() {
        let catalogue = Catalogue::known();
        for (name, exercise) in all().expect("the exercises can be read") {
            let task = &exercise.task;
            let goal = task.goal().expect("there is one goal");
            let solution = solve(catalogue, task).expect(name);
            if let ExerciseGoal::Traitor(_) = goal {
                assert!(!solution.runs.is_empty(), "{name} has no traitor");
                continue;
            }
            let given = execute(catalogue, &split(&task.run).expect(name)).expect(name);
            assert!(!grade(goal, &given.trace).solved, "{name} is solved before it begins");
            for run in &solution.runs {
                let outcome = grade(goal, &run.trace);
                assert!(outcome.solved, "{name}: {}", outcome.text);
            }
            assert_ne!(solution.is_impossible, !solution.runs.is_empty(), "{name}");
            let impossible = check(catalogue, task, "impossible").expect(name);
            assert_eq!(impossible.solved, solution.is_impossible, "{name}: {}", impossible.text);
        }
    }

    /// The official solution must be an answer that is accepted, under the rules of its task.
    #[test]
    fn a_written_solution_is_accepted_in_every_variant() {
        for name in super::names() {
            for student in ["ann", "bob", "carol", "dan", "eve", "fay"] {
                let task = super::read(name, Some(student)).expect(name).task;
                let Some(solution) = &task.solution else { continue };
                let grade = check(Catalogue::known(), &task, solution).expect(name);
                assert!(grade.solved, "{name} for {student}: {}", grade.text);
            }
        }
    }

    /// The search knows other faults than a task allows. It once called a task with flipped bits
    /// impossible, and refuted `impossible` with a run of more crashes than were allowed.
    #[test]
    fn impossible_is_judged_by_the_rules_of_the_task() {
        let judge = |run: &str, more: &str| {
            let task = toml::from_str(&format!("text = ''\nrun = '{run}'\n{more}")).expect(more);
            check(Catalogue::known(), &task, "impossible").map(|it| it.solved).ok()
        };
        let (om, flood) = ("om -n 4 -f 1 --inputs attack", "flood-set -n 4 -f 2 --inputs 0,1,1,1");
        assert_eq!(judge(om, "require = 'ic1'\nwith = ['lie']"), Some(true));
        assert_eq!(judge(om, "require = 'ic1'\nwith = ['flip']"), None);
        assert_eq!(judge(om, "require = 'ic9'\nwith = ['lie']"), None);
        assert_eq!(judge(flood, "require = 'agreement'\nwith = ['crash']"), Some(true));
        assert_ne!(judge(flood, "require = 'agreement'\nwith = ['lie']"), Some(true));
        let (short, task) =
            (format!("{flood} --rounds 2"), "require = 'agreement'\nwith = ['crash']");
        assert_eq!(judge(&short, task), Some(false));
        assert_eq!(judge(&short, &format!("{task}\nchanges = 1")), None);
        assert_eq!(
            judge(&short, &format!("{task}\nchanges = 1\nsolution = 'impossible'")),
            Some(true)
        );
    }

    #[test]
    fn answers_may_use_the_names_of_the_generals() {
        let is_solved = |name: &str, answer: &str| {
            let task = super::read(name, None).expect(name).task;
            check(Catalogue::known(), &task, answer).expect(answer).solved
        };
        assert!(is_solved("three-generals-who-lies", "L2, C"));
        assert!(!is_solved("three-generals-who-lies", "C,p9"));
        assert!(is_solved("three-generals", "om -n 3 -f 1 --inputs attack --lie L2@2:L1=retreat"));
    }

    /// The run once ended before these messages arrived, and was then said to violate agreement.
    #[test]
    fn a_long_delay_does_not_break_liveness() {
        let task = super::read("reliable-multicast", None).expect("it is built in").task;
        let answer = format!("{} --message 'p0>p1#0=60s' --message 'p0>p2#0=60s'", task.run);
        assert!(!check(Catalogue::known(), &task, &answer).expect("it is a run").solved);
    }

    #[test]
    fn answer_may_add_only_permitted_options() {
        let catalogue = Catalogue::known();
        let exercise = super::read("three-generals", None).expect("it is built in");
        let submit = |answer: &str| check(catalogue, &exercise.task, answer).expect(answer);
        let given = "quorate run om -n 3 -f 1 --inputs attack";
        assert!(submit(&format!("{given} --lie p2@2:p1=retreat")).solved);
        for (more, why) in [
            ("", "ic2 holds"),
            ("--lie p2@2:p1=retreat --lie p2@1:p1=", "2 changes"),
            ("--crash p0@2", "may not be used here"),
            ("--commander p1 --lie p2@2:p0=retreat", "only --lie may be added"),
        ] {
            let outcome = submit(&format!("{given} {more}"));
            assert!(!outcome.solved && outcome.text.contains(why), "{more}: {}", outcome.text);
        }
    }
}
