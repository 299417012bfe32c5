using System.CommandLine;
using CasPaxos.Orleans.Jobs;

namespace CasPaxos.Client;

/// <summary>Shows the shards of Orleans' durable jobs, and resumes the jobs that Orleans has given up.</summary>
internal static class DurableJobsCommand
{
    private static readonly Argument<string> Shard = new("SHARD")
    {
        Description = "A shard, as 'caspaxos durable-jobs list' names it.",
    };

    public static Command Create() => new(
        "durable-jobs", "Shows the shards of Orleans' durable jobs, and resumes those given up. Needs --direct.")
    {
        Of("list", "Lists the shards, and says which of them are poisoned or have failed jobs.", ListAsync),
        Of(
            "resume",
            "Lets the jobs of a poisoned shard run again, or the jobs of a shard that have used up their retries. " +
            "Refuses any other shard.",
            ResumeAsync,
            Shard),
    };

    private static Command Of(
        string name, string description, Func<CommandContext, ShardCatalog, Task<int>> body, params Symbol[] symbols) =>
        CommandLineProgram.Of(
            name, description, context => LogCommand.RunAsync(context, (_, logs) => body(context, new(logs))), symbols);

    private static async Task<int> ListAsync(CommandContext context, ShardCatalog catalog)
    {
        var shards = await catalog.ListAsync(context.Token).Select(static one => new
        {
            service = one.Service,
            storage = one.Storage,
            id = one.Shard.Id,
            state = one.Shard.IsPoisoned ? "poisoned" : one.Shard.Owner is null ? "waiting" : "owned",
            failedJobs = one.Shard.FailedJobs,
            adoptions = one.Shard.Adoptions,
            start = one.Shard.Start,
            end = one.Shard.End,
            owner = one.Shard.Owner,
        }).ToListAsync(context.Token);
        var table = new TextTable("SERVICE", "STORAGE", "SHARD", "STATE", "FAILED JOBS", "ADOPTIONS", "OWNER");
        shards.ForEach(row => table.Add(Array.ConvertAll(
            [row.service, row.storage, row.id, row.state, $"{row.failedJobs}", $"{row.adoptions}", row.owner ?? "-"],
            static (string text) => ShellText.Escape(text))));
        return context.Finish(ExitCodes.Applied, new { shards }, table.Lines());
    }

    private static async Task<int> ResumeAsync(CommandContext context, ShardCatalog catalog)
    {
        var id = context.Get(Shard);

        // Ids are random. Only a copy of a service has the same ones, and then the command can be repeated.
        var listed = await catalog.ListAsync(context.Token).Select(static one => one.Shard).Where(one => one.Id == id)
            .OrderByDescending(static one => one.HasGivenUp).FirstOrDefaultAsync(context.Token);
        var shard = (listed is null ? null : await catalog.ResumeAsync(listed, context.Token))
            ?? throw new CommandFailedException(
                ExitCodes.Absent,
                $"There is no shard {ShellText.Quote(id)}. 'caspaxos durable-jobs list' shows all.");
        if (!shard.HasGivenUp)
        {
            throw new CommandFailedException(
                ExitCodes.Refused,
                $"Shard {ShellText.Quote(id)} is not poisoned and has no failed jobs, so nothing was changed.");
        }

        var jobs = shard.IsPoisoned ? "The next free silo runs its jobs" : "Its owner retries the failed jobs";
        return context.Finish(
            ExitCodes.Applied,
            new { id, poisoned = shard.IsPoisoned, failedJobs = shard.FailedJobs },
            [$"Shard {ShellText.Quote(id)} is resumed. {jobs}."]);
    }
}
