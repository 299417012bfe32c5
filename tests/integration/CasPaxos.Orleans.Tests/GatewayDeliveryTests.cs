using System.Reflection;
using CasPaxos.Orleans.Connections;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Services;

namespace CasPaxos.Orleans.Tests;

/// <summary>
/// What plain Orleans delivers for an honest client passes a guarded gateway, and a refused call fails with its reason
/// (rule 25).
/// </summary>
public sealed class GatewayDeliveryTests(GatewayApplication app) : IClassFixture<GatewayApplication>
{
    private readonly EchoObserver _observer = new();

    private IEchoGrain Grain => app.Client(0).GetGrain<IEchoGrain>(0);

    // The client is connected to silo 0 only. So its answers to silo 1 take another silo's gateway.
    [Theory]
    [InlineData(0, null)]
    [InlineData(1, null)]
    [InlineData(0, GatewayApplication.Forwarded)]
    [InlineData(1, GatewayApplication.Forwarded)]
    [InlineData(1, GatewayApplication.Moved)]
    public async Task An_observer_answers_everybody_who_can_call_it(int silo, string? way)
    {
        var observer = await ObserveAsync(silo);
        RequestContext.Set(way ?? "plain", true);

        Assert.Equal("host", await On(silo, observer).EchoAsync("host"));
        Assert.Equal("grain", await Grain.AskAsync(observer, "grain"));
        Assert.Equal("service", await ServiceOf(silo, app.Client(0)).AskAsync(observer, "service"));
        Assert.Equal("client", await app.Client(1).GetGrain<IEchoObserver>(observer.GetGrainId()).EchoAsync("client"));
        var failure = await Assert.ThrowsAsync<InvalidOperationException>(On(silo, observer).FailAsync);
        Assert.Equal("The observer fails.", failure.Message);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_client_calls_an_observer_of_a_co_hosted_client(int silo)
    {
        var hosted = app.Silo(silo).GetRequiredService<IClusterClient>()
            .CreateObjectReference<IEchoObserver>(_observer);
        var observer = app.Client(0).GetGrain<IEchoObserver>(hosted.GetGrainId());

        await observer.TellAsync(7);

        Assert.Equal("hello", await observer.EchoAsync("hello"));
        await Eventually.HoldsAsync(() => Task.FromResult(_observer.Told.Contains(7)));
    }

    [Fact]
    public void The_references_of_a_silo_choose_for_each_call_whether_it_needs_our_filters()
    {
        var runtime = typeof(GrainReference).GetProperty("Runtime", BindingFlags.Instance | BindingFlags.NonPublic)!;

        var grain = app.Silo(0).GetRequiredService<IGrainFactory>().GetGrain<IEchoGrain>(0);

        Assert.IsType<CallRouter>(runtime.GetValue(grain));
    }

    [Fact]
    public async Task A_call_from_outside_of_grains_keeps_its_context_and_can_be_one_way_or_cancelled()
    {
        var observer = On(1, await ObserveAsync(1));
        using var stop = new CancellationTokenSource();
        RequestContext.Set("user", "ada");

        Assert.Equal("ada", await observer.ContextAsync("user"));
        await Task.WhenAll(Enumerable.Range(0, 100).Select(observer.TellAsync));
        await Eventually.HoldsAsync(() => Task.FromResult(_observer.Told.Count == 100));

        var waiting = observer.WaitAsync(stop.Token);
        await _observer.Waits.Task;
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        await _observer.Cancelled.Task.WaitAsync(TimeSpan.FromMinutes(1));
    }

    [Fact]
    public async Task Extensions_and_the_management_grain_can_be_called()
    {
        Assert.Equal(Enumerable.Range(0, 300), await Grain.CountAsync(300).ToListAsync());
        Assert.Equal(2, (await app.Client(0).GetGrain<IManagementGrain>(0).GetHosts()).Count);
    }

    [Fact]
    public async Task Large_wide_and_deep_values_arrive()
    {
        var bytes = new byte[8 << 20];
        new Random(3).NextBytes(bytes);
        var wide = new WideValue(1.5m, Guid.NewGuid()) { Last = Int128.MaxValue };
        var many = Enumerable.Range(0, 20_000).ToDictionary(number => $"key {number}", _ => wide with { });
        var longName = Enumerable.Range(0, 40).Aggregate(typeof(WideValue), (inner, _) =>
            typeof(Dictionary<,>).MakeGenericType(typeof(WideValue), inner));
        var depth = ClientValueCheck.DepthMax - 1; // The call itself is one level.

        var echoed = (byte[])(await Grain.EchoAsync(bytes))!;
        Assert.True(bytes.AsSpan().SequenceEqual(echoed));
        Assert.Equal(many, await Grain.EchoAsync(many));
        Assert.IsType(longName, await Grain.EchoAsync(Activator.CreateInstance(longName)));
        Assert.Equal(depth, await Grain.DepthAsync(EchoObserver.Nest(depth)));
        Assert.True(depth >= 1000 || !OperatingSystem.IsLinux(), $"Only {depth} levels.");

        RequestContext.Set("large", many);
        RequestContext.Set("", wide);
        Assert.Equal(many, await Grain.ContextAsync("large"));
    }

    [Fact]
    public async Task Values_that_are_too_deep_fail_at_their_caller_with_the_limit()
    {
        var observer = await ObserveAsync(1);
        var reason = $"nested more than {ClientValueCheck.DepthMax} levels deep";
        object[] large = [new byte[4 << 20], EchoObserver.Nest(ClientValueCheck.DepthMax)];

        await RefusedAsync($"refused the call: its values are {reason}", Grain.EchoAsync(large));
        await RefusedAsync(
            $"refused the client's answer: its values are {reason}",
            On(1, observer).NestAsync(ClientValueCheck.DepthMax + 1));

        Assert.Equal("small", await Grain.EchoAsync("small")); // It does not wait behind the large message.
    }

    [Theory]
    [InlineData("sys.svc.clustering", "")]
    [InlineData("sys.svc.caspaxos.relay", "")]
    [InlineData("sys.client", "hosted-")]
    public async Task A_call_of_what_is_only_for_silos_fails_with_the_reason(string type, string prefix)
    {
        var key = prefix + app.Silo(1).GetRequiredService<ILocalSiloDetails>().SiloAddress.ToParsableString();

        await RefusedAsync(
            $"its target '{type}/{key}' is only for silos",
            app.Client(0).GetGrain<IEchoGrain>(GrainId.Create(type, key)).EchoAsync(1));
    }

    private static async Task RefusedAsync(string reason, Task call) => Assert.Contains(
        reason, (await Assert.ThrowsAsync<UnauthorizedAccessException>(() => call)).Message, StringComparison.Ordinal);

    /// <summary>Creates an observer in client 0, once a silo has learnt where this client is.</summary>
    private async Task<IEchoObserver> ObserveAsync(int silo)
    {
        var observer = app.Client(0).CreateObjectReference<IEchoObserver>(_observer);
        await Eventually.HoldsAsync(async () =>
            await Record.ExceptionAsync(() => On(silo, observer).EchoAsync(0)) is not OrleansException);
        return observer;
    }

    private IEchoObserver On(int silo, IEchoObserver observer) =>
        app.Silo(silo).GetRequiredService<IGrainFactory>().GetGrain<IEchoObserver>(observer.GetGrainId());

    private IEchoService ServiceOf(int silo, IGrainFactory caller) => caller.GetGrain<IEchoService>(
        app.Silo(silo).GetServices<IGrainService>().OfType<EchoService>().Single().GrainId);
}
