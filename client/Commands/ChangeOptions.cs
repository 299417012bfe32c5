using System.CommandLine;

namespace CasPaxos.Client;

/// <summary>The options of commands that change the members.</summary>
internal static class ChangeOptions
{
    public static Option<string?> Replica { get; } = new("--replica", "--slot")
    {
        Description = "The address of the replica, as 'caspaxos cluster show' prints it. Its host is enough, if no " +
            "other replica has it. Its connection string or its number works too, and so does --slot for this option.",
        HelpName = "ADDRESS",
    };

    public static Option<string?> With { get; } = new("--with")
    {
        Description = "The new member, which must be empty: the address of a node, or a connection string.",
    };

    public static Option<string?> To { get; } = new("--to")
    {
        Description = "The new address of the replica.",
    };

    public static Option<int?> Prepare { get; } = new("--prepare")
    {
        Description = "How many replicas must promise. Default: a majority.",
    };

    public static Option<int?> Accept { get; } = new("--accept")
    {
        Description = "How many replicas must accept. Default: a majority.",
    };

    public static Option<int?> Rate { get; } = new("--rate")
    {
        Description = "Most registers that are copied in a second. Default: the last rate of this change. " +
            "Otherwise what the application leaves between nodes, and 2000 for databases.",
    };

    public static Option<string?> Reason { get; } = new("--reason") { Description = "Why, for the history." };

    public static Option<long?> IfEpoch { get; } = new("--if-epoch")
    {
        Description = "Refuses the change if the cluster has another epoch.",
    };

    public static Option<bool> Detach { get; } = new("--detach")
    {
        Description = "Only begins the change. A silo continues it about a minute later.",
    };

    public static Option<bool> DryRun { get; } = new("--dry-run")
    {
        Description = "Checks whether the change is possible, and changes nothing.",
    };

    public static Option<bool> AllowDegraded { get; } = new("--allow-degraded")
    {
        Description = "Begins the change although some of the replicas that stay do not answer. A quorum must answer.",
    };

    public static Option<bool> AcceptLoss { get; } = new("--accept-loss")
    {
        Description = "If damage hides the value of a register, keeps its newest intact copy and prints its key. The " +
            "latest changes of such a register may be lost.",
    };

    public static Option<string?> CheckSilos { get; } = new("--check-silos")
    {
        Description = "The gateway of a silo. The change is refused unless every silo can reach the new member. " +
            "Needs the right Admin, and the other options of --gateway.",
        HelpName = "HOST:PORT",
    };

    public static Option<bool> IgnoreSilos { get; } = new("--ignore-silos")
    {
        Description = "Does not ask the running silos whether they can use the members after the change. A silo " +
            "that cannot may lose its quorum.",
    };
}
