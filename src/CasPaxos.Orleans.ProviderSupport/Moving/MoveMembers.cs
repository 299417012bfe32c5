using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Moving;

/// <summary>The silos of the Orleans cluster, as a move sees them.</summary>
internal interface IMoveMembers
{
    /// <summary>The address of this silo.</summary>
    string Self { get; }

    /// <summary>The silos that are not dead. Those that are joining or leaving may write too.</summary>
    IReadOnlySet<string> Live { get; }

    /// <summary>Reads the membership table again.</summary>
    Task RefreshAsync(CancellationToken cancellationToken);
}

/// <summary>Uses Orleans' membership, wherever it is stored. It is resolved late, as providers come first.</summary>
internal sealed class MoveMembers(IServiceProvider services) : IMoveMembers
{
    public string Self => services.GetRequiredService<ILocalSiloDetails>().SiloAddress.ToString();

    public IReadOnlySet<string> Live => Membership.CurrentSnapshot.Members.Values
        .Where(static silo => silo.Status != SiloStatus.Dead)
        .Select(static silo => silo.SiloAddress.ToString())
        .ToHashSet();

    private IClusterMembershipService Membership => services.GetRequiredService<IClusterMembershipService>();

    public Task RefreshAsync(CancellationToken cancellationToken) =>
        Membership.Refresh(default, cancellationToken).AsTask();
}
