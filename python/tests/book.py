"""Follows a page of the book as its reader would: it saves the files, and runs the commands.

- A block that begins with a comment such as `# lock.py` is saved under that name. JSON has no
  comments, so there the name follows the language, in the block's first line.
- All other blocks of Python on a page are one program, which must run without an error.
- A command in a block `console` must print what is shown below it. There, a line `...` stands for
  any lines, and `[..]` for any text within a line.
"""

import difflib
import re
import subprocess
import sys

BLOCK = re.compile(r"^```(\w+) ?([\w.-]*)\n(.*?)^```$", re.S | re.M)
FILE_NAME = re.compile(r"# ([\w-]+\.\w+)\n")
COMMAND = re.compile(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", re.M)


def save(name, block, folder):
    """Saves a block that has the name of a file, and returns whether it has one."""
    if comment := FILE_NAME.match(block):
        name = comment[1]
    if name:
        (folder / name).write_text(block, "utf-8")
    return bool(name)


def save_programs(page, folder):
    """Saves all Python of a page. Returns the file of the blocks without a name, if it has any."""
    unnamed = []
    for language, name, block in BLOCK.findall(page.read_text("utf-8")):
        if language == "python" and not save(name, block, folder):
            unnamed.append(block)
    if not unnamed:
        return None

    # A proof needs the source, so the program must be a file.
    program = folder / f"{page.parent.name}_{page.stem}.py".replace("-", "_")
    program.write_text("\n".join(unnamed), "utf-8")
    return program


def matches(shown, printed):
    """Returns whether the output that a page shows fits the real one."""
    pattern = ""
    for line in shown.splitlines():
        if line == "...":
            pattern += r"(?:.*\n)*?"
        else:
            pattern += ".*".join(map(re.escape, line.split("[..]"))) + r"\n"
    return re.fullmatch(pattern, printed) is not None


def updated(shown, printed):
    """Returns the real output, with `...` at about the places where `shown` has it."""
    lines = printed.splitlines(keepends=True)

    def most_like(line, start):
        def likeness(index):
            return difflib.SequenceMatcher(None, line, lines[index]).ratio()

        return max(range(start, len(lines)), key=likeness, default=len(lines))

    parts = re.split(r"^\.\.\.\n", shown, flags=re.M)
    end = 0
    for index, part in enumerate(parts):
        if part:
            old = part.splitlines(keepends=True)
            start = 0 if index == 0 else most_like(old[0], end)
            end = len(lines) if index == len(parts) - 1 else most_like(old[-1], start) + 1
            parts[index] = "".join(lines[start:end])
    return "...\n".join(parts)


def follow(page, folder):
    """Follows a page in an empty folder. Returns its text, with each wrong output corrected."""
    exit_code = 0

    def run_command(found):
        nonlocal exit_code
        command, shown = found.groups()
        # Each command has a shell of its own, so `echo $?` needs the earlier exit code.
        done = subprocess.run(
            ["bash", "-c", f"(exit {exit_code}); {command}"],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="utf-8",
            cwd=folder,
        )
        exit_code = done.returncode
        printed = "".join(line.rstrip() + "\n" for line in done.stdout.splitlines())
        # A lone `...` shows nothing, so it must not hide a failure.
        assert shown != "...\n" or exit_code == 0, f"{command}\n{printed}"
        return found[0] if matches(shown, printed) else f"$ {command}\n{updated(shown, printed)}"

    def follow_block(found):
        language, name, block = found.groups()
        if language == "console":
            return f"```console\n{COMMAND.sub(run_command, block)}```"
        save(name, block, folder)
        return found[0]

    corrected = BLOCK.sub(follow_block, page.read_text("utf-8"))
    program = save_programs(page, folder)
    if program:
        subprocess.run([sys.executable, program], cwd=folder, check=True)
    return corrected
