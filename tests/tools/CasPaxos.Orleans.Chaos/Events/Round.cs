using System.Text;
using System.Text.Json;

namespace CasPaxos.Orleans.Chaos;

/// <summary>What can happen to the application.</summary>
internal enum Incident
{
    Kill,
    Pause,
    Cut,
    Stop,
    KillAll,
    Outage,
    FullDisk,
    Undo,
    Restore,
    Replace,
    Upgrade,
    NewClusterId,
    SecondCluster,
    Clock,
    ThrowingConsumer,
    InactiveConsumer,
}

/// <summary>Events that overlap, in the order in which they begin. The judge checks after each round.</summary>
internal sealed class Round(params Incident[] incidents)
{
    public static string Names => string.Join(", ", Enum.GetValues<Incident>().Select(NameOf));

    public IReadOnlyList<Incident> Incidents => incidents;

    /// <summary>Returns every pair once, in the seed's order.</summary>
    public static Round[] Pairs(int seed)
    {
        var random = new Random(seed);
        Round[] pairs =
        [
            .. from first in Enum.GetValues<Incident>()
               from second in Enum.GetValues<Incident>()
               where first < second
               select random.Next(2) == 0 ? new Round(first, second) : new Round(second, first),
        ];
        random.Shuffle(pairs);
        return pairs;
    }

    /// <summary>Returns single faults, of which each five have one of each kind, a replacement and a restore.</summary>
    public static Round[] Faults(int count, int seed)
    {
        var random = new Random(seed);
        Incident[] kinds = [Incident.Kill, Incident.Pause, Incident.Cut, Incident.Stop, Incident.KillAll];
        var faults = Enumerable.Range(0, count).Select(fault =>
        {
            random.Shuffle(fault % kinds.Length == 0 ? kinds : []);
            return new Round(kinds[fault % kinds.Length]);
        });
        return [.. faults, new(Incident.Replace), new(Incident.Restore)];
    }

    /// <returns>Null unless the text is one event, or two different ones with a plus sign between them.</returns>
    public static Round? Parse(string text)
    {
        var names = text.Split('+');
        Incident[] known = [.. names.SelectMany(name => Enum.GetValues<Incident>().Where(one => NameOf(one) == name))];
        return names.Length <= 2 && known.Distinct().Count() == names.Length ? new(known) : null;
    }

    public static string NameOf(Incident incident) => JsonNamingPolicy.KebabCaseLower.ConvertName($"{incident}");

    public bool Has(params Incident[] some) => incidents.Intersect(some).Any();

    /// <summary>Makes the same choices for a seed, whichever rounds have run before.</summary>
    public Random CreateRandom(int seed) =>
        new(Encoding.UTF8.GetBytes(ToString()).Aggregate(seed, static (hash, letter) => (31 * hash) + letter));

    public override string ToString() => string.Join('+', incidents.Select(NameOf));
}
