using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Direct.Transactions;
using CasPaxos.Orleans.Overviews;
using CasPaxos.Orleans.Storage;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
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
    public async Task The_factory_of_the_application_works_inside_the_guard()
    {
        await RequireAsync(Guarded, silo => Bank.AddUsual(AddOwnFactory(silo)));

        Assert.NotEqual(0, _ownStorages);
    }

    [Fact]
    public Task A_factory_that_replaces_the_guard_and_unsealed_reads_are_reported() => new Bank().RunAsync(async bank =>
    {
        var log = new RecordingLogger();

        await bank.AddSiloAsync("blue", silo => AddOwnFactory(silo
            .AddCasPaxosGrainStorageAsDefault().AddCasPaxosGrainStorageAsDefault(options => options.SealedReads = false)
            .UseTransactions().ConfigureLogging(logging => logging.AddProvider(log))));

        Assert.Equal([4040, 4041], log.Ids.Where(static id => id is 4040 or 4041));
        var setup = bank.Silos[0].GetServices<SetupPart>()
            .Aggregate(new SiloSetup(), static (seen, part) => part(seen));
        Assert.Contains("4040", Assert.Single(setup.Warnings), StringComparison.Ordinal);
    });

    [Fact]
    public async Task A_decorator_of_the_guard_is_not_reported()
    {
        var log = new RecordingLogger();

        await RequireAsync(Guarded, silo =>
        {
            Bank.AddUsual(silo.ConfigureLogging(logging => logging.AddProvider(log)));
            var ours = silo.Services.Last(static one => one.ServiceType == Factory).ImplementationFactory!;
            silo.Services.AddTransient(Factory, provider => ours(provider));
        });

        Assert.DoesNotContain(4040, log.Ids);
    }

    [Fact]
    public Task Other_providers_leave_room_for_the_factory_and_a_created_storage_then_warns() =>
        new Bank().RunAsync(static async bank =>
        {
            var log = new RecordingLogger();
            await bank.AddSiloAsync("blue", silo =>
            {
                ProviderHosts.AddTo(silo.Services);
                Assert.DoesNotContain(silo.Services, static service => service.ServiceType == Factory);
                silo.UseTransactions().ConfigureLogging(logging => logging.AddProvider(log));
            });
            Assert.DoesNotContain(4040, log.Ids);

            CasPaxosGrainStorageFactory.Create(bank.Silos[0], "tenant", new());

            Assert.Contains(4040, log.Ids);
        });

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
            var activation = new object();
            _ = grains.WhenOverdue(activation);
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

    private ISiloBuilder AddOwnFactory(ISiloBuilder silo) => silo.ConfigureServices(services =>
        services.AddSingleton<INamedTransactionalStateStorageFactory>(provider =>
            new OwnFactory(this, provider.GetRequiredService<IGrainContextAccessor>())));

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
