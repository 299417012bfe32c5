using System.CommandLine;
using CasPaxos.Changes;
using CasPaxos.Locks;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>Removes many fences, such as those that single activations leave on states that do not exist.</summary>
internal static class UnfenceCommand
{
    private static readonly Option<bool> Existing = new("--existing")
    {
        Description = "Also removes the fences of registers that have a value.",
    };

    private static readonly Option<bool> DryRun = new("--dry-run") { Description = "Only counts the fences." };

    private enum Result
    {
        None,
        Removed,

        /// <summary>The lock is held, or has been acquired since the listing.</summary>
        InUse,
    }

    public static Command Create() => CommandLineProgram.Of(
        "unfence",
        "Removes the fences of deleted registers with a prefix, so that their rows are erased. Keeps those whose " +
        "lock is held. No former holder of these locks may still run, because it could write again. Needs --direct.",
        RunAsync,
        Job.Prefix, Job.Rate, Existing, DryRun);

    private static async Task<int> RunAsync(CommandContext context)
    {
        var prefix = context.Get(Job.Prefix)
            ?? throw CommandFailedException.Usage("--prefix is missing. For grain states, it is grains/.");
        var (pace, stop, isDryRun) = (Job.ReadPace(context, "examined"), context.Token, context.Get(DryRun));
        await using var service = await context.ConnectDirectAsync();
        var (removed, inUse, unreadable) = (0L, 0L, 0L);
        try
        {
            await foreach (var page in Exporter.ReadAsync(service.Client, prefix, after: null, pace, stop))
            {
                var results = await Task.WhenAll(page
                    .Where(line => line.Fence is not null && (line.Value is null || context.Get(Existing)))
                    .Select(line => pace.RetryAsync(() => RemoveAsync(service.Client, line, context), stop)));
                removed += results.Count(static result => result == Result.Removed);
                inUse += results.Count(static result => result == Result.InUse);
                unreadable += page.Count(static line => line.Unreadable is not null);
                await pace.AddAsync(page.Count, page.Sum(static line => line.Value?.Length ?? 0L), stop);
            }
        }
        catch (Exception failure) when (failure is not OutputFailedException)
        {
            throw Job.Stopped(context, failure, option: null, isDryRun ? ExitCodes.Unavailable : ExitCodes.Unknown);
        }

        return context.Finish(
            unreadable == 0 ? ExitCodes.Applied : ExitCodes.Problems,
            new { removed, inUse, unreadable, dryRun = isDryRun },
            [
                (isDryRun ? "Nothing was changed. Without --dry-run: " : "Fences: ") +
                $"{removed:N0} removed, {inUse:N0} in use, {unreadable:N0} unreadable.",
            ]);
    }

    /// <summary>
    /// The order matters. If the lock is free, its holder has finished. Only then does a read show whether it has left
    /// a value. A later holder raises the fence, which then refuses the removal.
    /// </summary>
    private static async Task<Result> RemoveAsync(RegisterClient registers, ExportLine line, CommandContext context)
    {
        var (key, token) = (new RegisterKey(line.Key!), FencingToken.Parse(line.Fence!));
        var lockKey = System.Text.Encoding.UTF8.GetBytes(LockQueue.KeyPrefix + token.LockName);
        if (RegisterKey.TryFromUtf8(lockKey, out var queue)
            && await TryAsync(registers, queue, new Change.Read()) is { Current.Exists: true })
        {
            return Result.InUse;
        }

        var found = (await TryAsync(registers, key, new Change.Read()))!;
        return found.Fence is null || (found.Current.Exists && !context.Get(Existing)) ? Result.None
            : context.Get(DryRun) || await TryAsync(registers.WithToken(token), key, new Change.Unfence()) is not null
            ? Result.Removed
            : Result.InUse;

        async Task<Outcome.Applied?> TryAsync(IRegisterClient client, RegisterKey register, Change change) =>
            await client.ExecuteAsync(register, change, context.Token) is var outcome
                && outcome is Outcome.Applied or Outcome.Refused
                ? outcome as Outcome.Applied
                : throw registers.ToException(register, outcome);
    }
}
