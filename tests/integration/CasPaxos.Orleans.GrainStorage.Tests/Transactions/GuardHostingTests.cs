using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using CasPaxos.Orleans.Guarding;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Runtime.Hosting;
using Orleans.Storage;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.GrainStorage.Tests.Transactions;

/// <summary>The guard is on wherever a silo has transactions on our storage, and nowhere else.</summary>
public sealed class GuardHostingTests
{
    private const string Guarded = "9 aborted";

    private static readonly Type Factory = typeof(INamedTransactionalStateStorageFactory);

    private int _ownStorages;

    private interface ILater
    {
        void Same();

        void Added(int argument);
    }

    public static TheoryData<string> Registrations =>
    [
        .. from form in "Add TryAdd Replace".Split(' ')
           from order in "F s t,F t s,s F t,t F s,s t F,t s F".Split(',')
           select string.Join(
               ' ', order.Split(' ').Select(step => step == "F" ? form : step == "s" ? "storage" : "transactions")),
    ];

    [Fact]
    public Task Transactions_may_be_added_before_the_storage() => RequireAsync(
        Guarded, static silo => silo.UseTransactions().AddCasPaxosGrainStorageAsDefault());

    [Fact]
    public Task A_storage_behind_a_wrapper_with_a_cache_is_guarded() => RequireAsync(Guarded, static silo => silo
        .UseTransactions().AddCasPaxosGrainStorage("inner").Services.AddGrainStorage(
            "Default", static (services, name) => new Cache(CasPaxosGrainStorageFactory.Create(services, name))));

    [Fact]
    public Task Another_provider_is_not_guarded() => RequireAsync(
        Scene.Wrong,
        static silo => silo.AddCasPaxosGrainStorage("other").AddMemoryGrainStorageAsDefault().UseTransactions());

    [Fact]
    public Task One_setting_turns_the_guard_off() => RequireAsync(Scene.Wrong, AddUnguarded);

    [Fact]
    public Task A_factory_that_is_tried_after_the_storage_works_inside_the_guard() =>
        RequireFactoryAsync("storage TryAdd transactions");

    [Theory]
    [MemberData(nameof(Registrations))]
    [Trait("Category", "Slow")]
    public Task The_factory_of_the_application_is_guarded_in_each_order(string order) => RequireFactoryAsync(order);

    [Fact]
    public void No_service_of_transactions_is_taken()
    {
        var services = new ServiceCollection().AddCasPaxosGrainStorageAsDefault();

        Assert.DoesNotContain(services, static service => service.ServiceType.Assembly == Factory.Assembly);
        Assert.Null(TransactionGuard.FindProblem(new()));
        Assert.Empty(DrainInternals.Missing);
    }

    [Fact]
    public Task A_storage_that_the_application_creates_is_guarded() => RequireAsync(Guarded, static silo =>
    {
        ProviderHosts.AddTo(silo.Services);
        silo.UseTransactions().Services.AddGrainStorage(
            "Default", static (services, name) => CasPaxosGrainStorageFactory.Create(services, name, new()));
    });

    [Fact]
    public Task Unsealed_reads_are_reported_once() => new Bank().RunAsync(static async bank =>
    {
        var log = new RecordingLogger();

        await bank.AddSiloAsync("blue", silo => silo
            .AddCasPaxosGrainStorageAsDefault().AddCasPaxosGrainStorageAsDefault(options => options.SealedReads = false)
            .UseTransactions().ConfigureLogging(logging => logging.AddProvider(log)));

        Assert.Single(log.Ids, 4041);
    });

    [Theory]
    [InlineData(true, null, 10, 2)]
    [InlineData(true, 60, 60, 2)]
    [InlineData(false, null, 60, 30)]
    [InlineData(true, null, 30, 2, 30)] // A coordinator without the guard would still have the lock.
    [InlineData(true, null, 60, 2, 300)]
    [InlineData(true, 10, 10, 2, 30)]
    public void Lost_messages_are_repeated_sooner_unless_the_application_says_otherwise(
        bool isGuarded, int? own, int ping, int confirm, int locks = 8)
    {
        using var host = new HostBuilder().UseOrleans(silo => silo.UseLocalhostClustering()
            .ConfigureServices(static services => services.AddSingleton<IRegisterClient>(new MemoryCluster().Client()))
            .Configure<TransactionalStateOptions>(options => options.RemoteTransactionPingFrequency =
                own is { } seconds ? TimeSpan.FromSeconds(seconds) : options.RemoteTransactionPingFrequency)
            .AddCasPaxosGrainStorageAsDefault(options => options.GuardTransactions = isGuarded)
            .Configure<TransactionalStateOptions>(one => one.LockTimeout = TimeSpan.FromSeconds(locks))).Build();

        var found = host.Services.GetRequiredService<IOptions<TransactionalStateOptions>>().Value;

        Assert.Equal(ping, found.RemoteTransactionPingFrequency.TotalSeconds);
        Assert.Equal(confirm, found.ConfirmationRetryDelay.TotalSeconds);
    }

    [Fact]
    public void The_guard_keeps_no_activation_alive()
    {
        var grains = new GuardedGrains();
        var activation = Watch(grains);

        GC.Collect();

        Assert.False(activation.IsAlive);
        GC.KeepAlive(grains);

        [MethodImpl(MethodImplOptions.NoInlining)]
        static WeakReference Watch(GuardedGrains grains)
        {
            var activation = DispatchProxy.Create<IGrainContext, Unused>();
            grains.Add(activation, new GuardedDrain(activation));
            return new(activation);
        }
    }

    [Fact]
    public Task Silos_with_and_without_the_guard_read_each_others_records() => new Bank().RunAsync(static async bank =>
    {
        await bank.AddSiloAsync("blue", Bank.AddUsual);
        await bank.AddSiloAsync("green", AddUnguarded);

        var result = await new Story(bank).RunAsync(static async story =>
        {
            await story.TransferAsync(1, "ab");
            await story.SeenAsync("wrote a, 2 times");
            story.Hold("Confirm b 2");
            await story.TransferAsync(2, "ab", silo: Story.Green);
        });

        Assert.Equal("1 acknowledged, 2 acknowledged", result);
    });

    [Fact]
    public void The_guard_adds_no_call_filter_and_no_part_of_the_application()
    {
        var services = new ServiceCollection().AddCasPaxosGrainStorageAsDefault();

        Assert.DoesNotContain(services, static service => service.ServiceType == typeof(IIncomingGrainCallFilter));
        Assert.DoesNotContain(
            ((Type[])[typeof(TransactionGuard), typeof(CasPaxosGrainStorage)])
                .SelectMany(static type => type.Assembly.GetCustomAttributes<ApplicationPartAttribute>()),
            static part => part.AssemblyName == "Orleans.Transactions");
    }

    [Fact]
    public void Methods_that_differ_from_those_of_Orleans_are_named() => Assert.Equal(
        "These methods are new or gone: Void Added(Int32); Void Gone().",
        TransactionGuard.Compare(typeof(Earlier), typeof(ILater)));

    private static void AddUnguarded(ISiloBuilder silo) =>
        silo.AddCasPaxosGrainStorageAsDefault(static options => options.GuardTransactions = false).UseTransactions();

    private static Task RequireAsync(string result, Action<ISiloBuilder> configure) => new Bank().RunAsync(async bank =>
    {
        await bank.AddSiloAsync("blue", configure);

        Assert.StartsWith(result, await Stories.TellAsync(bank, "early-question"), StringComparison.Ordinal);
    });

    private async Task RequireFactoryAsync(string order)
    {
        var own = ServiceDescriptor.Singleton<INamedTransactionalStateStorageFactory>(provider =>
            new OwnFactory(this, provider.GetRequiredService<IGrainContextAccessor>()));

        await RequireAsync(Guarded, silo => Array.ForEach(order.Split(' '), step => _ = step switch
        {
            "storage" => silo.AddCasPaxosGrainStorageAsDefault(),
            "transactions" => silo.UseTransactions(),
            "Add" => silo.ConfigureServices(services => services.Add(own)),
            "TryAdd" => silo.ConfigureServices(services => services.TryAdd(own)),
            _ => silo.ConfigureServices(services => services.Replace(own)),
        }));

        // Only Orleans' own factory can be in the way.
        var tried = order.IndexOf("TryAdd", StringComparison.Ordinal);
        Assert.Equal(tried < order.IndexOf("transactions", StringComparison.Ordinal), _ownStorages > 0);
    }

#pragma warning disable CA1852 // The proxy derives from it.
    private class Unused : DispatchProxy
#pragma warning restore CA1852
    {
        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => null;
    }

    private abstract class Earlier
    {
        public abstract void Same();

        public abstract void Gone();
    }

    private sealed class OwnFactory(GuardHostingTests test, IGrainContextAccessor contexts)
        : INamedTransactionalStateStorageFactory
    {
        public ITransactionalStateStorage<TState> Create<TState>(string? storageName, string stateName)
            where TState : class, new()
        {
            Interlocked.Increment(ref test._ownStorages);
            return new NamedTransactionalStateStorageFactory(contexts).Create<TState>(storageName, stateName);
        }
    }

    /// <summary>Answers a read with what it has written last.</summary>
    private sealed class Cache(IGrainStorage inner) : IGrainStorage
    {
        private readonly ConcurrentDictionary<(GrainId, string), (object, string?)> _written = new();

        public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
        {
            if (!_written.TryGetValue((grainId, stateName), out var cached))
            {
                return inner.ReadStateAsync(stateName, grainId, grainState);
            }

            (grainState.State, grainState.ETag, grainState.RecordExists) = ((T)cached.Item1, cached.Item2, true);
            return Task.CompletedTask;
        }

        public async Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
        {
            await inner.WriteStateAsync(stateName, grainId, grainState);
            _written[(grainId, stateName)] = (grainState.State!, grainState.ETag);
        }

        public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            throw new NotSupportedException();
    }
}
