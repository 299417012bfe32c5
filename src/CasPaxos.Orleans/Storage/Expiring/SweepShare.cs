using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Partitions;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>How the silos divide the sweep for expired states. Null stands for the whole cluster.</summary>
/// <param name="All">All teams.</param>
/// <param name="Own">Those that this silo sweeps.</param>
internal sealed record SweepShare(IReadOnlyList<SweptTeam?> All, IReadOnlyList<SweptTeam?> Own)
{
    public static SweepShare Whole { get; } = new([null], [null]);

    /// <summary>Returns null if one silo sweeps the whole cluster.</summary>
    public static SweepShare? Find(IRegisterClient registers) =>
        registers.Find<HostedRegisters>() is { IsOpen: true, Host: var host }
        && host.View.Configuration is var configuration && configuration.Teams.Length > 1
        && host.Options.FindTeamCaretaker is not null
            ? Of(configuration, host.CaresFor)
            : null;

    private static SweepShare Of(Configuration configuration, Func<Configuration, bool> isOwn)
    {
        return new(List(configuration.Teams), List(configuration.Teams.Where(isOwn)));

        List<SweptTeam?> List(IEnumerable<Configuration> teams) =>
        [
            .. teams.Select(team => new SweptTeam(team.Holder.Team, configuration.Map!.CountOf(team.Holder.Team))),
        ];
    }
}
