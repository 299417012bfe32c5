using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using CasPaxos.Docs.Tests.References;
using CasPaxos.Logs;
using CasPaxos.Orleans;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;
using Orleans.Serialization.TypeSystem;

namespace CasPaxos.Docs.Tests;

/// <summary>Each exception of the packages as the answer of a grain. Sender and caller share only bytes.</summary>
public sealed class ExceptionTravelTests : IDisposable
{
    private const string Cause = "Refused by the driver.";

    private static readonly Outcome[] Outcomes =
    [
        new Outcome.Refused(RefusalReason.Fenced, new(new(Guid.NewGuid(), 3), "ab"u8.ToArray()), true, Final: false),
        new Outcome.Unknown(new(Guid.NewGuid()), new(Guid.NewGuid(), 5), "Why."),
        new Outcome.Unavailable("Why not.", Overtaken: true),
    ];

    private static readonly List<Type> Types = [.. Product.Packages.SelectMany(name => Assembly.Load(name).GetTypes())
        .Where(type => type.IsSubclassOf(typeof(Exception)) && !type.IsAbstract)];

    private readonly IHost _sender =
        new HostBuilder().UseOrleansClient(client => client.UseLocalhostClustering().AddCasPaxos()).Build();

    [Fact]
    public void Each_arrives_with_its_type_message_and_properties_at_a_caller_that_has_configured_nothing()
    {
        using var caller = Process(_ => true);

        Assert.Contains(typeof(LogConflictException), Types);
        Assert.All(Types.Select(Make), sent =>
        {
            var arrived = Send(sent, _sender.Services, caller);

            AssertSame(sent, arrived);
            Assert.Contains(nameof(Make), arrived.StackTrace, StringComparison.Ordinal);
            Assert.Equal(sent.InnerException is not null, $"{arrived.InnerException}".Contains(Cause));
            AssertSame(sent, Send(arrived, caller, _sender.Services));
        });
    }

    [Fact]
    public void Those_with_a_generated_codec_travel_to_and_from_a_process_that_has_only_that()
    {
        using var older = Process(provider => provider.Name != "OwnExceptions");

        Assert.All(Types.Where(type => type.IsDefined(typeof(GenerateSerializerAttribute))).Select(Make), sent =>
        {
            AssertSame(sent, Send(sent, _sender.Services, older));
            AssertSame(sent, Send(sent, older, _sender.Services));
        });
    }

    [Fact]
    public void A_caller_without_the_assemblies_gets_the_message()
    {
        using var stranger = Process(provider => !IsOurs(provider.Assembly), new Stranger());

        // The others have properties that a caller of release 0.8 finds only in their generated form.
        var plain = Types
            .Where(type => !type.IsDefined(typeof(GenerateSerializerAttribute)) || !PropertiesOf(type).Any());
        Assert.Contains(typeof(GrainStateUnavailableException), plain);
        Assert.All(plain.Select(Make), sent => Assert.Equal(
            sent.Message,
            Assert.IsType<UnavailableExceptionFallbackException>(Send(sent, _sender.Services, stranger)).Message));
    }

    public void Dispose() => _sender.Dispose();

    private static bool IsOurs(Assembly assembly) =>
        assembly.FullName!.StartsWith("CasPaxos", StringComparison.Ordinal);

    private static ServiceProvider Process(Func<Type, bool> keeps, TypeResolver? resolver = null)
    {
        IServiceCollection services = new ServiceCollection();
        foreach (var service in new ServiceCollection().AddSerializer())
        {
            if (service.ImplementationType is not { } type || keeps(type))
            {
                services.Add(service);
            }
        }

        return (resolver is null ? services : services.AddSingleton(resolver)).BuildServiceProvider();
    }

    private static Exception Send(Exception failure, IServiceProvider from, IServiceProvider to)
    {
        var bytes = from.GetRequiredService<Serializer>().SerializeToArray<object>(Response.FromException(failure));
        return ((Response)to.GetRequiredService<Serializer>().Deserialize<object>(bytes)!).Exception!;
    }

    private static IEnumerable<PropertyInfo> PropertiesOf(Type type) => type.GetProperties()
        .Where(property => type.IsVisible && IsOurs(property.GetMethod!.GetBaseDefinition().DeclaringType!.Assembly));

    private static void AssertSame(Exception sent, Exception arrived)
    {
        Assert.Equal((sent.GetType(), sent.Message), (arrived.GetType(), arrived.Message));
        Assert.All(PropertiesOf(sent.GetType()), property =>
            Assert.Equal(Comparable(property.GetValue(sent)), Comparable(property.GetValue(arrived))));

        static object? Comparable(object? value) => value is Outcome.Refused refused
            ? (refused with { Current = refused.Current with { Payload = default } },
                Convert.ToHexString(refused.Current.Payload.Span))
            : value;
    }

    private static Exception Make(Type type)
    {
        var constructor = type.GetConstructors(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            .MaxBy(one => one.GetParameters().Length)!;
        var made = (Exception)constructor.Invoke([.. constructor.GetParameters().Select(ValueOf)]);
        return ExceptionDispatchInfo.SetRemoteStackTrace(made, $"at {nameof(Make)}");
    }

    /// <summary>No value is a default, so that a lost one shows.</summary>
    private static object? ValueOf(ParameterInfo parameter) => parameter.ParameterType switch
    {
        var type when type == typeof(string) => $"The {parameter.Name}.",
        var type when type == typeof(bool) => true,
        var type when type == typeof(int) => 7,
        var type when type == typeof(long) => 7L,
        var type when type == typeof(RegisterKey) => new RegisterKey("key"),
        var type when type == typeof(Exception) => new IOException("No answer.", new Npgsql.NpgsqlException(Cause)),
        { IsEnum: true } type => Enum.GetValues(type).Cast<object>().Last(),
        var type => Outcomes.FirstOrDefault(type.IsInstanceOfType)
            ?? (type.IsInterface ? null : RuntimeHelpers.GetUninitializedObject(type)),
    };

    private sealed class Stranger : TypeResolver
    {
        private readonly CachedTypeResolver _all = new();

        public override Type ResolveType(string name) =>
            TryResolveType(name, out var type) ? type : throw new TypeLoadException(name);

        public override bool TryResolveType(string name, out Type type) =>
            _all.TryResolveType(name, out type!) && !IsOurs(type.Assembly);
    }
}
