using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Coordinating;
using CasPaxos.Orleans.Wire;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Roots;
using Orleans.Concurrency;

namespace CasPaxos.Orleans.Service;

/// <summary>
/// Gives the proposers of this silo an address, lists registers, and reports the service's status. It has no state.
/// </summary>
[StatelessWorker(1), Reentrant]
internal abstract class RegisterServiceGrain(
    SiloRegisters registers,
    ClientRequests clients,
    ClientWatches watches,
    ClientKeys keys,
    StoreProbes probes,
    ClusterMonitor monitor,
    ServiceReporter reporter) : Grain, IRegisterServiceGrain
{
    public Task<AnswersMessage> ExecuteAsync(Guid batch, RequestMessage[] requests) =>
        clients.ExecuteAsync(AccessFilter.Caller, batch, requests);

    public Task<AnswersMessage> CollectAsync(Guid batch) => clients.CollectAsync(batch);

    public Task CancelAsync(Guid batch, int index)
    {
        clients.Cancel(batch, index);
        return Task.CompletedTask;
    }

    public async Task<PageMessage> ListAsync(ListQueryMessage query, CancellationToken cancellationToken)
    {
        clients.Admit(AccessFilter.Caller, AccessRights.Read, query.Prefix, "List");
        var page = await registers.ListAsync(query.ToQuery(), cancellationToken);
        return PageMessage.From(keys.Admitted(page), query.WithValues);
    }

    public Task<OutcomeMessage> PartAsync(
        string key, OperationMessage operation, CancellationToken cancellationToken) =>
        new ClientParts(registers, clients).ExecuteAsync(AccessFilter.Caller, key, operation, cancellationToken);

    public Task<PageMessage> ListPartsAsync(ListQueryMessage query, CancellationToken cancellationToken) =>
        new ClientParts(registers, clients).ListAsync(AccessFilter.Caller, query, cancellationToken);

    public Task<string?> FindPartRefusalAsync(CancellationToken cancellationToken) =>
        PartStore.Of(registers).FindRefusalAsync(cancellationToken).AsTask();

    public Task<ServiceStatus> StatusAsync(CancellationToken cancellationToken) =>
        reporter.StatusAsync(cancellationToken);

    public Task<string?> ProbeAsync(string address, CancellationToken cancellationToken)
    {
        clients.Admit(AccessFilter.Caller, AccessRights.Admin, key: "", "Probe");
        return probes.FindProblemAsync(address, cancellationToken);
    }

    public async Task<byte[]> SurveyAsync(CancellationToken cancellationToken)
    {
        clients.Admit(AccessFilter.Caller, AccessRights.Admin, key: "", "Survey");
        try
        {
            return Documents.Write(await reporter.SurveyAsync(cancellationToken));
        }
        catch (Registers.RegisterException failure)
        {
            throw new RegisterGrainUnavailableException(failure.Message);
        }
    }

    public Task<WatchAnswer> WatchAsync(WatchRequest request)
    {
        clients.Admit(AccessFilter.Caller, AccessRights.Read, request.Target, "Watch");
        return watches.AnswerAsync(AccessFilter.Caller, request);
    }

    public async Task<byte[]> OverviewAsync(CancellationToken cancellationToken) =>
        Documents.Write(await monitor.ReadAsync(AccessFilter.Caller, cancellationToken));
}
