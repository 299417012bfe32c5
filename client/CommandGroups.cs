using System.CommandLine;

namespace CasPaxos.Client;

/// <summary>The commands in the program's own help: those of an ordinary day, and then the others by subject.</summary>
internal static class CommandGroups
{
    private static readonly (string Name, string Purpose)[] Everyday =
    [
        ("status", "Shows whether the replicas serve, and what to do if not."),
        ("top", "Shows the load of the running silos."),
        ("cluster", "Shows the replicas, and replaces or adds one."),
        ("verify", "Compares the replicas, and repairs them."),
        ("check", "Checks a cluster for production, a machine or a backup."),
        ("backups", "Lists the restore points."),
        ("backup", "Writes a backup file."),
        ("undo", "Returns grains to an earlier time."),
        ("sql", "Queries the states of grains."),
        ("list", "Lists the keys of registers."),
        ("get", "Prints the value of a register."),
        ("put", "Writes the value of a register."),
    ];

    private static readonly (string Subject, string[] Names)[] Groups =
    [
        ("Set up", ["init", "context", "bench", "migrate"]),
        ("Move in or out", ["import-adonet", "move-in", "mirror-adonet"]),
        ("Restore and copy", ["restore", "salvage", "export", "import"]),
        ("Investigate", ["inspect", "parts", "silo"]),
        ("Grains", ["expiry", "forget", "purge", "state-versions", "streams", "durable-jobs"]),
        ("Registers and logs", ["create", "cas", "delete", "incr", "append", "watch", "log"]),
        ("Locks", ["lock", "unlock", "elect", "session", "fence", "unfence"]),
    ];

    /// <summary>Returns the lines. A command that is in no list here gets a last group, so none is hidden.</summary>
    public static IEnumerable<string> Describe(Command root)
    {
        string[] others =
        [
            .. root.Subcommands.Where(static command => !command.Hidden).Select(static command => command.Name)
                .Except(Everyday.Select(static one => one.Name)).Except(Groups.SelectMany(static group => group.Names)),
        ];
        return
        [
            "Everyday commands:",
            .. Everyday.Select(static one => $"  {one.Name,-20}{one.Purpose}"),
            "",
            "Further commands, which 'caspaxos COMMAND --help' describes:",
            .. Groups.Append((Subject: "Others", Names: others)).Where(static group => group.Names.Length > 0)
                .Select(static group => $"  {group.Subject,-20}{string.Join(", ", group.Names)}"),
        ];
    }
}
