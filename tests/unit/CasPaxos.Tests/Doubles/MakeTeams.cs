using CasPaxos.Partitions;

namespace CasPaxos.Tests;

/// <summary>Short forms of configurations with a map.</summary>
internal static class MakeTeams
{
    /// <summary>Teams of three with equal shares. Slot n is the node <c>nn</c>, such as <c>n4</c>.</summary>
    public static Configuration Grown(int teams) => MapChanges.Plan(
        Make.Id(900),
        [.. Enumerable.Range(0, 3 * teams).Select(static slot => new Member(Make.Id(1000 + slot), $"n{slot}"))],
        teams);

    /// <summary>Returns keys that a team has, in their order.</summary>
    public static RegisterKey[] KeysOf(this Configuration configuration, int team, int count) =>
    [
        .. Enumerable.Range(0, 100_000).Select(static number => new RegisterKey($"k{number:00000}"))
            .Where(key => configuration.For(key).Holder.Team == team).Take(count),
    ];

    /// <summary>Begins to hand the partitions of some keys to a team.</summary>
    public static Configuration Hand(this Configuration configuration, int taker, params RegisterKey[] keys) =>
        configuration.BeginHandOver(keys.ToDictionary(Partition.Of, _ => taker));

    public static SlotSet Slots(params int[] slots) => SlotSet.Of(slots);
}
