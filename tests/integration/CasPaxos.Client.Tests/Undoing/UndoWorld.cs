using System.Text;
using System.Text.Unicode;
using CasPaxos.Changes;
using CasPaxos.Journals.Tests.Simulated;
using CasPaxos.Logs;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Storage;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Client.Tests.Undoing;

/// <summary>A register that a grain or an application may write. The judge knows its owner without its key.</summary>
/// <param name="Key">The register.</param>
/// <param name="Service">Null for a register of no grain.</param>
/// <param name="Grain">Its grain.</param>
/// <param name="Encode">Makes a value from a text; null for a log.</param>
internal sealed record Place(RegisterKey Key, string? Service, GrainId Grain, Func<string, byte[]>? Encode)
{
    public bool IsState { get; init; }
}

/// <summary>Grains whose names are easy to confuse, with all kinds of registers.</summary>
internal sealed class UndoWorld(RegisterStore store, SimulationRandom random, Process process)
{
    public static readonly string[] Services = ["shop", "shop 2"];
    public static readonly string[] Types = ["ledger", "ledger2", "ledger/1"];
    public static readonly string[] Keys = ["1", "10", "1/a", "a", "%FF", "\u00FF", new('k', 1100), new('k', 1101)];
    public static readonly string[] Storages = ["grains", "archive"];

    private int _values;

    public List<Place> Places { get; } =
    [
        .. from service in Services
           from type in Types
           from key in Keys
           where random.Chance(0.4)
           from place in PlacesOf(service, GrainOf(type, key))
           select place,
        new(new("ledger/1"), null, default, Encoding.UTF8.GetBytes),
        new(new("app/shop/ledger/1/a"), null, default, Encoding.UTF8.GetBytes),
    ];

    /// <summary>Each character of the key stands for one byte, so that it need not be UTF-8.</summary>
    public static GrainId GrainOf(string type, string key) =>
        new(GrainType.Create(type), new IdSpan(Encoding.Latin1.GetBytes(key)));

    public byte[] NewValue(Place place) => place.Encode!($"value {++_values}");

    /// <summary>Writes or deletes some registers, without any fault.</summary>
    public async Task StirAsync(double share)
    {
        foreach (var place in Places.Where(_ => random.Chance(share)))
        {
            if (random.Chance(0.25))
            {
                store.Execute(place.Key, new Change.Delete(null));
            }
            else if (place.Encode is null)
            {
                await process.OpenLog(place.Key.Text[LogKeys.Prefix.Length..])
                    .AppendAsync(new LogBatch(Encoding.UTF8.GetBytes($"event {++_values}")));
            }
            else
            {
                store.Execute(place.Key, new Change.Put(NewValue(place)));
            }
        }
    }

    private static IEnumerable<Place> PlacesOf(string service, GrainId grain)
    {
        foreach (var (storage, name) in new[] { (Storages[0], "a"), (Storages[0], "b"), (Storages[1], "a") })
        {
            var key = GrainStateKey.Of(storage, service, grain, name);
            yield return new Place(key.Register, service, grain, State) { IsState = true };

            byte[] State(string text) =>
                new GrainStateRecord(false, key.FullName, Encoding.UTF8.GetBytes(text)).Encode();
        }

        // Orleans stores the grain of a reminder as text.
        if (Utf8.IsValid(grain.Key.AsSpan()))
        {
            yield return new Place(
                new ReminderKeys(service).Of(grain, "tick"),
                service,
                grain,
                text => Encoding.UTF8.GetBytes($$"""{"grain":"{{grain}}","start":"{{text}}"}"""));
        }

        if (grain.Key.AsSpan().Length < 100)
        {
            yield return new Place(LogKeys.Of(GrainLogNames.EventsOf(service, grain)), service, grain, Encode: null);
        }
    }
}
