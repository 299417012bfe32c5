using System.Collections.Concurrent;
using System.Security.Cryptography;
using Orleans.Streams;

namespace Store;

/// <summary>The front end. It repeats no call.</summary>
internal sealed class Requests(IClusterClient cluster, Site site)
{
    public const string Streams = "events";

    private const int Accounts = 20;

    public async Task<Answer> RunAsync(Kind kind, int first, int count, int callers, DateTimeOffset due)
    {
        var (silos, failure) = (new int[count], default(string));
        await ForEachAsync(Enumerable.Range(0, count), callers, async place =>
        {
            try
            {
                var call = CallAsync(kind, first + place, due);
                await call;
                silos[place] = call is Task<int> edit ? edit.Result : site.Silo;
            }
            catch (Exception thrown)
            {
                var cause = thrown.GetBaseException();
                (silos[place], failure) = (-1, $"{cause.GetType().Name}: {cause.Message}");
            }
        });
        return new(silos, failure);
    }

    /// <summary>Returns the numbers that one of their grains does not show, or cannot show now.</summary>
    public async Task<int[]> FindMissingAsync(Kind kind, int[] numbers)
    {
        var missing = new ConcurrentBag<int>();
        var keepers = numbers.SelectMany(number => KeepersOf(kind, number), (number, keeper) => (number, keeper))
            .GroupBy(one => one.keeper.GetGrainId());
        await ForEachAsync(keepers, callers: 32, async expected =>
        {
            Task audit = expected.First().keeper.AuditAsync();
            await audit.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var found = audit.IsCompletedSuccessfully ? ((Task<int[]>)audit).Result : [];
            expected.Select(one => one.number).Except(found).ToList().ForEach(missing.Add);
        });
        return [.. missing.Distinct()];
    }

    private static Task ForEachAsync<T>(IEnumerable<T> items, int callers, Func<T, Task> work) =>
        items.TryGetNonEnumeratedCount(out var count) && count <= callers
            ? Task.WhenAll(items.Select(work))
            : Parallel.ForEachAsync(
                items, new ParallelOptions { MaxDegreeOfParallelism = callers }, (item, _) => new(work(item)));

    private static string KeyOf(Kind kind, int number) => kind switch
    {
        Kind.Order => $"{kind}-{number % 100}",
        Kind.Transfer => $"{kind}-{number % Accounts}",
        Kind.Shipment or Kind.Job => $"{kind}-{number % 16}",
        Kind.Parcel => $"{kind}-{number % 32}",
        Kind.Page => $"{kind}-{number % 1000}",
        Kind.Alarm => $"{kind}-{number % 10_000}",
        Kind.Document => $"{kind}-{number * 7919L % Answer.Documents}", // Far from the order of the keys.
        _ => $"{kind}-{number}",
    };

    private Task CallAsync(Kind kind, int number, DateTimeOffset due) => (kind, KeepersOf(kind, number)) switch
    {
        (Kind.Order, [IFolderGrain folder]) => folder.AddAsync(number, bytes: 100, leaves: false),
        (Kind.Visit, [IFolderGrain folder]) => folder.AddAsync(number, bytes: 750, leaves: true),
        (Kind.Page, [IFolderGrain folder]) => folder.AddAsync(number, bytes: 6750, leaves: false),
        (Kind.Look, [IFolderGrain folder]) => folder.AuditAsync(),
        (Kind.Document, [IFolderGrain folder]) => ChangeDocumentAsync(folder, number),
        (Kind.Invoice, [IFolderGrain folder]) => Task.WhenAll(
            cluster.GetGrain<IFolderGrain>($"undone-{number}").AddInScopeAsync(number, completes: false),
            folder.AddInScopeAsync(number, completes: true)),
        (_, [IDraftGrain draft]) => draft.EditAsync(number, kind == Kind.Picture ? 37_500 : 100, kind == Kind.Draft),
        (_, [IAccountGrain payer, IAccountGrain payee]) => payer.BookAsync(number, payee),
        (_, [IRemindedGrain reminded]) => reminded.SetAsync(number, due),
        (_, [IJobGrain job]) => job.RunAsync(number),
        _ => PublishAsync(kind, number),
    };

    private async Task ChangeDocumentAsync(IFolderGrain document, int number)
    {
        if (number >= Answer.Documents && number % 2 == 1)
        {
            await cluster.GetGrain<IFolderGrain>(KeyOf(Kind.Document, number + (Answer.Documents / 2)))
                .AddAsync(-number, bytes: 6750, leaves: true);
        }

        await document.AddAsync(number, bytes: 6750, leaves: true);
    }

    private Task PublishAsync(Kind kind, int number) => cluster.GetStreamProvider(Streams)
        .GetStream<Sheet>(ShipmentGrain.Namespace, KeyOf(kind, number))
        .OnNextAsync(new Sheet
        {
            Numbers = [number],
            Attachment = RandomNumberGenerator.GetBytes(kind == Kind.Parcel ? 100_000 : 0),
        });

    private IKeeper[] KeepersOf(Kind kind, int number)
    {
        var key = KeyOf(kind, number);
        return kind switch
        {
            Kind.Draft or Kind.Picture or Kind.Poller => [Find<IDraftGrain>($"{kind}", key)],
            Kind.Reminder => [Find<IRemindedGrain>("reminder", key)],
            Kind.Alarm => [Find<IRemindedGrain>("alarm", key)],
            Kind.Shipment or Kind.Parcel => [Find<IShipmentGrain>("shipment", key)],
            Kind.Job => [Find<IJobGrain>("job", key)],
            Kind.Transfer =>
                [Find<IAccountGrain>("account", key), Find<IAccountGrain>("account", $"payee-{number * 7 % 19}")],
            _ => [Find<IFolderGrain>("folder", key)],
        };
    }

    /// <summary>Unlike an interface, a type names a grain while no silo has its class.</summary>
    private T Find<T>(string type, string key)
        where T : IKeeper => cluster.GetGrain<T>(GrainId.Create(type.ToLowerInvariant(), key));
}
