using CasPaxos.Orleans.Acceptors;
using CasPaxos.Orleans.Connections;
using CasPaxos.Orleans.Coordinating;
using CasPaxos.Orleans.Filters;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Access;

/// <summary>
/// Identifies the callers of the register service by the rules in <c>CasPaxos:Access</c>, and refuses unknown ones.
/// Silos and their grains need no rule. Calls of clients to an application's grains are the application's
/// responsibility, unless <see cref="ConnectionGuardOptions.OnlyRegisters"/> is set.
/// </summary>
/// <remarks>
/// Each call of each grain of the silo passes through every filter, so there is only this one, and it moves to the
/// grains of the service if it can. If a sender is forged, the incarnation in every batch still protects the acceptors.
/// </remarks>
internal sealed partial class AccessFilter(
    AccessControl access,
    IClientConnections connections,
    IOptions<ConnectionGuardOptions> options,
    IServiceProvider services,
    ILogger<AccessFilter> logger) : IIncomingGrainCallFilter, IOwnCallFilter, IMovableFilter
{
    /// <summary>
    /// What clients call besides the methods of registers, by grain type and interface. They read the list of grain
    /// types when they connect.
    /// </summary>
    private static readonly HashSet<(string?, string)> Infrastructure =
    [
        ("caspaxos.service", OrleansInternals.CancellationInterface),
        (OrleansInternals.Manifest.ToString(), OrleansInternals.ManifestInterface),
    ];

    private static readonly AsyncLocal<Caller?> Current = new();
    private static readonly Caller Silo = Caller.Anybody("a silo");

    private readonly bool _onlyRegisters = options.Value.OnlyRegisters;
    private volatile bool _hasMoved;

    /// <summary>The caller of the service grain's current call. The grain checks its rights for each key.</summary>
    public static Caller Caller => Current.Value ?? throw new UnauthorizedAccessException("The caller is unknown.");

    public bool TryMoveToGrains() => _hasMoved = !_onlyRegisters
        && !services.GetRequiredService<IClusterManifestProvider>().LocalGrainManifest.Grains.Values
            .Any(static grain => grain.Properties.ContainsKey(ActivationLocks.Property));

    /// <summary>Each grain of the service passes all its calls through this.</summary>
    public Task InvokeAtGrain(IIncomingGrainCallContext context) => _hasMoved ? Invoke(context) : context.Invoke();

    public Task Invoke(IIncomingGrainCallContext context)
    {
        var service = context.Request.GetInterfaceType();
        if (service != typeof(IRegisterServiceGrain))
        {
            ActivationLocks.ThrowIfLost(context.TargetContext);
            return !GrainCallers.IsClient(context.SourceId) || MayCall(service, context) ? context.Invoke()
                : throw new UnauthorizedAccessException(
                    $"Clients may call registers only, not {context.InterfaceName}.");
        }

        // The id of a batch is enough to collect or cancel. A refusal would falsely say that nothing was sent.
        var token = CallerToken.Take(); // Removes the token, so that the acceptors do not receive it.
        return context.MethodName
            is nameof(IRegisterServiceGrain.CollectAsync) or nameof(IRegisterServiceGrain.CancelAsync)
            ? context.Invoke()
            : InvokeAsync(context, GrainCallers.IsClient(context.SourceId) ? Identify(context, token) : Silo);
    }

    /// <summary>Decides about a client's call of anything but registers.</summary>
    private bool MayCall(Type service, IIncomingGrainCallContext context)
    {
        var mayCall = service != typeof(IAcceptorGrain) && service != typeof(Service.IStoreProbeGrain)
            && (!_onlyRegisters
                || Infrastructure.Contains((context.TargetId.Type.ToString(), context.InterfaceName)));
        if (!mayCall)
        {
            LogRefused(context.SourceId, context.InterfaceName, context.MethodName, context.TargetId.Type);
        }

        return mayCall;
    }

    private Caller Identify(IIncomingGrainCallContext context, string? token) =>
        access.IdentifyClient(token, context.SourceId, connections);

    private static async Task InvokeAsync(IIncomingGrainCallContext context, Caller caller)
    {
        Current.Value = caller.Problem is { } problem ? throw new UnauthorizedAccessException(problem) : caller;
        await context.Invoke();
        if (context.Result is ServiceStatus status && !ReferenceEquals(caller, Silo) && !caller.May(AccessRights.Admin))
        {
            context.Result = status.WithoutPlaces();
        }
    }

    [LoggerMessage(6010, LogLevel.Warning, "Client {Client} was refused {Interface}.{Method} on {Target}.")]
    private partial void LogRefused(GrainId? client, string @interface, string method, GrainType target);
}
