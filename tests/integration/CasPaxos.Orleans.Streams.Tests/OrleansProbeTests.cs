using System.Reflection;
using CasPaxos.Orleans.Probing;
using CasPaxos.Orleans.Storage;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>On an untested version of Orleans, a silo tries the behaviour that its hooks rely on.</summary>
public sealed class OrleansProbeTests : IAsyncLifetime
{
    private const int Tried = 4896;
    private const int Undecided = 4897;
    private const int NotBypassed = 4898;

    private readonly TestScope _scope = new();
    private readonly RecordingLogger _log = new();

    private IEnumerable<int> Events => _log.Ids.Where(static id => id is Tried or Undecided or NotBypassed);

    [Fact]
    public async Task The_tested_version_is_not_probed()
    {
        await StartAsync(static _ => { }, new LoadedOrleans());

        Assert.Empty(Events);
    }

    [Fact]
    public async Task A_later_patch_that_behaves_the_same_passes()
    {
        await StartAsync(static _ => { });

        Assert.Equal([Tried], Events);
    }

    [Theory]
    [InlineData("_waitingRequests")]
    [InlineData("_runningRequests")]
    public async Task A_patch_that_makes_an_empty_list_of_requests_null_stops_the_start(string list)
    {
        var failure = await Assert.ThrowsAsync<OrleansConfigurationException>(
            () => StartAsync(silo => NullList.AddTo(silo.Services, list)));

        Assert.Contains("Orleans 10.4.99. A deactivating grain could not", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Such_a_patch_does_not_stop_a_silo_without_the_guard()
    {
        await StartAsync(static silo => NullList.AddTo(
            silo.Services.ConfigureAll<CasPaxosGrainStorageOptions>(static one => one.GuardTransactions = false),
            "_waitingRequests"));

        Assert.Equal([Tried], Events);
    }

    [Fact]
    public async Task A_bypass_that_has_no_effect_is_a_warning()
    {
        await StartAsync(static silo => silo.Services.Remove(
            silo.Services.Single(static one => !one.IsKeyedService && one.ImplementationType == typeof(FilterBypass))));

        Assert.Equal([NotBypassed, Tried], Events);
    }

    [Fact]
    public async Task A_probe_that_is_too_slow_refuses_nothing()
    {
        await StartAsync(static silo => Limit(silo, TimeSpan.Zero));

        Assert.Equal([Undecided], Events);
    }

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await _scope.DisposeAsync();
        _log.Dispose();
    }

    private static void Limit(ISiloBuilder silo, TimeSpan timeout) => silo.Services.AddSingleton(services =>
        new OrleansProbe(services, services.GetRequiredService<ILogger<OrleansProbe>>()) { Timeout = timeout });

    private Task<TestCluster> StartAsync(Action<ISiloBuilder> change, LoadedOrleans? orleans = null) =>
        _scope.StartClusterAsync(new()
        {
            Store = new TestStore.Memory(),
            Configure = silo =>
            {
                silo.AddCasPaxosGrainStorageAsDefault().UseTransactions()
                    .ConfigureLogging(logging => logging.AddProvider(_log));
                OrleansProbe.AddTo(silo.Services.AddSingleton(orleans ??= new LaterPatch()), orleans);
                Limit(silo, TimeSpan.FromMinutes(5));
                change(silo);
            },
        });

    private sealed class LaterPatch : LoadedOrleans
    {
        public override string Version => "10.4.99";
    }

    /// <summary>Hides a list of an activation for as long as the observers between two of these run.</summary>
    private sealed class NullList(FieldInfo list, Stack<object?> hidden, bool hides) : IActivationWorkingSetObserver
    {
        public static void AddTo(IServiceCollection services, string name)
        {
            var list = typeof(ISiloLifecycle).Assembly.GetType("Orleans.Runtime.ActivationData")!
                .GetField(name, BindingFlags.NonPublic | BindingFlags.Instance)!;
            var hidden = new Stack<object?>();
            services.Insert(0, new(typeof(IActivationWorkingSetObserver), new NullList(list, hidden, hides: true)));
            services.AddSingleton<IActivationWorkingSetObserver>(new NullList(list, hidden, hides: false));
        }

        public void OnDeactivating(IActivationWorkingSetMember member)
        {
            if (member is IGrainContext { GrainInstance: IProbeGrain })
            {
                if (hides)
                {
                    hidden.Push(list.GetValue(member));
                }

                list.SetValue(member, hides ? null : hidden.Pop());
            }
        }
    }
}
