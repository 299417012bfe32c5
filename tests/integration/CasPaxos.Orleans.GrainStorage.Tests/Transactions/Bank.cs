using System.Collections.Concurrent;
using System.Net;
using CasPaxos.Changes;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Runtime.Hosting;
using Orleans.Serialization;

namespace CasPaxos.Orleans.GrainStorage.Tests.Transactions;

/// <summary>
/// Real silos with Orleans' transactions, on one set of registers in memory. Each message, read and write of an account
/// passes its <see cref="Scene"/> twice, which can delay it or fail it: on its way, and as an answer.
/// </summary>
internal sealed class Bank
{
    public const string Main = "main";
    public const string Spare = "spare";
    public const string Outage = "No majority answers.";

    /// <summary>The timeouts that a test must never reach.</summary>
    public static readonly TimeSpan Never = TimeSpan.FromMinutes(10);

    private readonly MemoryCluster _registers = new();
    private readonly ConcurrentDictionary<string, Scene> _scenes = new();
    private readonly Dictionary<string, (int Silo, int Gateway)> _primaries = [];
    private readonly List<IHost> _hosts = [];

    /// <summary>How long a scene waits for anything.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromMinutes(2);

    public IReadOnlyList<IServiceProvider> Silos => [.. _hosts.Select(static host => host.Services)];

    public static void AddUsual(ISiloBuilder silo) => silo.AddCasPaxosGrainStorageAsDefault().UseTransactions();

    /// <param name="cluster">All clusters share the states, as in a blue-green deployment.</param>
    /// <param name="configure">Adds the storage and the transactions.</param>
    public Task AddSiloAsync(string cluster, Action<ISiloBuilder> configure)
    {
        var (port, gateway) = (FreePorts.Next(), FreePorts.Next());
        _primaries.TryAdd(cluster, (port, gateway));
        return StartAsync(new HostBuilder().UseOrleans(silo =>
        {
            silo.BeCheap().UseLocalhostClustering(
                port, gateway, new IPEndPoint(IPAddress.Loopback, _primaries[cluster].Silo), nameof(Bank), cluster);
            silo.Configure<SiloMessagingOptions>(static options => options.ResponseTimeout = Never);
            silo.Configure<GrainCollectionOptions>(static options => options.DeactivationTimeout = Never / 3);
            silo.Configure<OrleansJsonSerializerOptions>(static json => json.AllowAllTypes = true); // For committers.
            silo.Configure<TransactionalStateOptions>(static options =>
            {
                options.LockTimeout = options.LockAcquireTimeout = options.PrepareTimeout = Never;
                options.RemoteTransactionPingFrequency = Never;
                options.ConfirmationRetryDelay = TimeSpan.FromMilliseconds(100);
            });
            silo.AddOutgoingGrainCallFilter(SendAsync).Services
                .AddSingleton(this).AddKeyedSingleton(Main, this)
                .AddSingleton<IRegisterClient>(new GatedRegisters(this, _registers.Client()))
                .AddGrainDirectory(SplitDirectory.Name, static (_, _) => new SplitDirectory());
            configure(silo);
            silo.AddIncomingGrainCallFilter(ReceiveAsync);
        }));
    }

    public Task AddClientAsync(string cluster) => StartAsync(new HostBuilder().UseOrleansClient(client => client
        .UseLocalhostClustering(_primaries[cluster].Gateway, nameof(Bank), cluster).UseTransactions()
        .Configure<ClientMessagingOptions>(static options => options.ResponseTimeout = Never)));

    /// <summary>Does the work, and stops all silos.</summary>
    public async Task RunAsync(Func<Bank, Task> work)
    {
        try
        {
            await work(this);
        }
        finally
        {
            await StopAsync();
        }
    }

    /// <summary>It does not wait for grains that hang.</summary>
    public async Task StopAsync()
    {
        foreach (var host in Enumerable.Reverse(_hosts))
        {
            using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(2));
            await host.StopAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            host.Dispose();
        }
    }

    /// <summary>Returns the name with which the keys of the scene's grains begin.</summary>
    public string Add(Scene scene)
    {
        var name = $"{Guid.NewGuid():N}";
        _scenes[name] = scene;
        return name;
    }

    /// <param name="key">The key of a grain or a register. It has the scene and the grain between underscores.</param>
    /// <param name="state">A text with the name of the state.</param>
    public (Scene? Scene, char Account) Find(string key, string state = Main) =>
        key.Split('_') is [_, var scene, [var grain], _]
            ? (_scenes[scene], state.Contains(Spare, StringComparison.Ordinal) ? char.ToUpperInvariant(grain) : grain)
            : default;

    private async Task StartAsync(IHostBuilder builder)
    {
        _hosts.Add(builder.Build());
        await _hosts[^1].StartAsync();
    }

    /// <summary>Names a call by its method, its account and its transfer, such as <c>Confirm b 9</c>.</summary>
    private (Scene Scene, string Step)? Describe(IGrainCallContext call)
    {
        var request = call.Request;
        if (request is not TransactionRequestBase { TransactionInfo: var transaction }
            || Find($"{call.TargetId.Key}", $"{request.GetArgument(0)}") is not ({ } scene, var account))
        {
            return null;
        }

        var id = request.GetArgumentCount() > 1 && request.GetArgument(1) is Guid named
            ? named
            : transaction?.TransactionId;
        return (scene, $"{call.MethodName} {account} {scene.NumberOf(id)}");
    }

    private async Task SendAsync(IOutgoingGrainCallContext call)
    {
        if (Describe(call) is not var (scene, step))
        {
            await call.Invoke();
            return;
        }

        if (await scene.PassAsync(step))
        {
            await call.Invoke();
            if (await scene.PassAsync($"answer to {step}"))
            {
                return;
            }
        }

        throw new TimeoutException("The message is lost.");
    }

    private async Task ReceiveAsync(IIncomingGrainCallContext call)
    {
        var (scene, step) = Describe(call) ?? default;
        try
        {
            var running = call.Invoke();
            scene?.Notice($"got {step}");
            await running;
        }
        finally
        {
            scene?.Notice($"did {step}");
            scene?.Notice($"did {call.MethodName}");
        }
    }

    private sealed class GatedRegisters(Bank bank, IRegisterClient inner) : DelegatingRegisterClient(inner)
    {
        public override async Task<Outcome> ExecuteAsync(
            RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
        {
            var (scene, account) = bank.Find(key.Text, key.Text);
            var swap = operation.Change as Change.CompareAndSwap;
            var step = $"{(swap is null ? "read" : "write")} {account}";
            if (scene is not null && !await scene.PassAsync(step))
            {
                return new Outcome.Unavailable(Outage);
            }

            var outcome = await base.ExecuteAsync(key, operation, timeout, cancellationToken);
            if (swap is not null && outcome is Outcome.Applied)
            {
                scene?.Notice($"wrote {account}");
            }

            return scene is null || await scene.PassAsync($"answer to {step}") ? outcome
                : swap is null ? new Outcome.Unavailable(Outage)
                : new Outcome.Unknown(operation.Id, swap.Expected, Outage);
        }
    }
}
