using Aspire.Hosting.ApplicationModel;
using CasPaxos.Grpc.Development;
using CasPaxos.Orleans.Direct;
using CasPaxos.Postgres;
using CasPaxos.Registers.Slots;

namespace Aspire.Hosting;

/// <summary>The databases of a local run. They wait for an operator's init unless all are on this machine.</summary>
/// <param name="names">The names of their resources.</param>
/// <param name="databases">Their connection strings.</param>
internal sealed class LocalDatabaseInit(IReadOnlyList<string> names, IReadOnlyList<ReferenceExpression> databases)
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(500);

    /// <summary>What the folder records. It has no addresses, because Aspire may choose other ports.</summary>
    public string Record => $"the databases {string.Join(", ", names)}";

    /// <summary>True for the address of a store, such as <c>mysql://localhost:3306/shop</c>, on the loopback.</summary>
    public static bool IsOnThisMachine(string address)
    {
        var place = address.Split("://", 2)[^1].Replace(',', ':'); // SQL Server has a comma before the port.
        return place.StartsWith("::1:", StringComparison.Ordinal)
            || (Uri.TryCreate($"tcp://{place}", UriKind.Absolute, out var uri) && uri.IsLoopback);
    }

    /// <summary>Initialises the databases in the first run of a folder. Later runs check for a loss.</summary>
    /// <returns>False if a database may be on another machine. Nothing was done then.</returns>
    /// <exception cref="DevelopmentFolderException">The cluster is lost.</exception>
    /// <exception cref="ArgumentException">A connection string or its driver cannot be used.</exception>
    public async Task<bool> RunAsync(DevelopmentFolder place, Action<string> waits, CancellationToken stop)
    {
        var texts = await Task.WhenAll(databases.Select(async database => await database.GetValueAsync(stop) ?? ""));
        var stores = Open();
        try
        {
            if (!stores.TrueForAll(static store => IsOnThisMachine(store.Address)))
            {
                return false;
            }

            await (place.Record.Length == 0
                ? place.InitializeOnceAsync(() => DevelopmentInit.RunAsync(Open, waits, stop), Record)
                : CheckAsync(stores, place, waits, stop));
            return true;
        }
        finally
        {
            OpenedCluster.Close(stores);
        }

        List<ISlotStore> Open() =>
            [.. texts.Select(static (text, slot) => DatabaseStores.Of(text, slot, new PostgresAcceptorOptions()))];
    }

    /// <summary>Waits until most databases have their replicas, or too many are known to be empty.</summary>
    private async Task CheckAsync(
        List<ISlotStore> stores, DevelopmentFolder place, Action<string> waits, CancellationToken stop)
    {
        for (string? reported = null; ; await Task.Delay(RetryAfter, stop))
        {
            var slots = await ClusterSlots.ProbeAsync(stores, stop);
            if (slots.Count(static slot => slot.Identity is not null) > slots.Length / 2)
            {
                return;
            }

            var empty = slots.Where(static slot => slot is { Identity: null, Problem: null }).ToList();
            if (slots.Length - empty.Count <= slots.Length / 2)
            {
                throw new DevelopmentFolderException(
                    "These databases had replicas, but are empty now: " +
                    $"{string.Join(", ", empty.Select(slot => names[slot.Slot]))}. A container keeps its data only " +
                    $"with WithDataVolume(). {place.HowToBeginAgain} All databases must be empty for that.");
            }

            var reason = string.Join(' ', slots.Select(static slot => slot.Problem).OfType<string>());
            if (reason != reported)
            {
                waits(reported = reason);
            }
        }
    }
}
