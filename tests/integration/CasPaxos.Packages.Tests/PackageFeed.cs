using System.Globalization;
using System.Net;
using System.Net.Sockets;
using CasPaxos.Testing;

// These tests pack the libraries, or run the scripts of the build.
[assembly: Trait("Category", "Slow")]

namespace CasPaxos.Packages.Tests;

/// <summary>One <see cref="LocalFeed"/> for all tests, and the applications in <c>Consumers</c>.</summary>
public sealed class PackageFeed : IAsyncLifetime
{
    /// <summary>A version that is never published.</summary>
    public const string Version = LocalFeed.Version;

    /// <summary>The folders of the applications that are built. Several releases may share one.</summary>
    private readonly Dictionary<string, string> _programs = [];

    private readonly LocalFeed _feed = new();

    /// <summary>The files of the packages.</summary>
    public IReadOnlyList<string> Packages => _feed.Packages;

    /// <summary>Packs the built projects.</summary>
    public async ValueTask InitializeAsync() => await _feed.PackAsync();

    public ValueTask DisposeAsync()
    {
        _feed.Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>Restores and builds an application, and runs it.</summary>
    /// <returns>The output of the application.</returns>
    public async Task<string> RunAsync(string consumer, IReadOnlyList<string> arguments)
    {
        if (!_programs.TryGetValue(consumer, out var program))
        {
            program = await _feed.BuildAsync(
                Checkout.PathOf("tests", "integration", "CasPaxos.Packages.Tests", "Consumers", consumer));
            _programs[consumer] = program;
        }

        return await _feed.DotnetAsync([Path.Combine(program, "Consumer.dll"), .. arguments]);
    }

    /// <summary>Returns a port on which nobody listens.</summary>
    public static string FreePort()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port.ToString(CultureInfo.InvariantCulture);
    }
}
