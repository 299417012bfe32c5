using CasPaxos.Registers.Teams;

namespace CasPaxos.Orleans.Admin;

/// <summary>The operations of <see cref="CasPaxosAdmin"/> that change the number of nodes.</summary>
internal sealed class GrowthAdmin(AdminCluster cluster, GrowthRequest request, CancellationToken stop)
{
    private GrowthRun NewRun() => new(cluster, request, request.Note, static _ => { }, stop);

    public async Task<GrowthResult> GrowAsync(int? members)
    {
        var plan = await GrowPlan.MakeAsync(NewRun(), members);
        return request.DryRun
            ? new() { Members = plan.Members, Plan = [.. plan.Describe()] }
            : new() { Members = (await plan.RunAsync()).Configuration.Slots };
    }

    public async Task<GrowthResult> DrainAsync(IReadOnlyList<string> nodes)
    {
        var plan = new DrainPlan(NewRun(), new DrainRequest(nodes, Teams: []));
        if (request.DryRun)
        {
            return new() { Plan = (await plan.PreviewAsync()).Lines, Members = cluster.Client.Configuration.Slots };
        }

        var members = 0;
        var removable = await plan.RunAsync((record, _) => members = record.Configuration.Slots);
        return new() { Members = members, Removable = removable };
    }
}
