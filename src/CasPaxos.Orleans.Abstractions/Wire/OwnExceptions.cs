using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using CasPaxos.Orleans.Wire;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.Serializers;
using Orleans.Serialization.WireProtocol;

[assembly: TypeManifestProvider(typeof(OwnExceptions))]

namespace CasPaxos.Orleans.Wire;

/// <summary>
/// Lets our exceptions leave a grain in the form that Orleans gives those of .NET. Every caller reads that form without
/// any configuration, and one that lacks the type still gets the message. Properties travel in
/// <see cref="Registers.ExceptionData"/>.
/// </summary>
/// <remarks>
/// An exception with a public property under an <see cref="IdAttribute"/> keeps its generated form, because a caller of
/// release 0.8 finds the property only there.
/// </remarks>
internal sealed class OwnExceptions(IOptions<ExceptionSerializationOptions> exceptions) : TypeManifestProviderBase
{
    public static bool Includes(Type type) => type.IsSubclassOf(typeof(Exception))
        && $"{type.Namespace}.".StartsWith($"{nameof(CasPaxos)}.", StringComparison.Ordinal);

    protected override void ConfigureInner(TypeManifestOptions options)
    {
        var others = exceptions.Value.SupportedExceptionTypeFilter;
        exceptions.Value.SupportedExceptionTypeFilter = type => Includes(type) || others?.Invoke(type) == true;
        options.AddFieldCodec(typeof(PlainExceptionCodec<GrainStateUnavailableException>));
        options.AddFieldCodec(typeof(PlainExceptionCodec<GrainStateOutcomeUnknownException>));
        options.AddFieldCodec(typeof(PlainExceptionCodec<RegisterGrainChangeException>));
        options.AddFieldCodec(typeof(PlainExceptionCodec<RegisterGrainFencedException>));
        options.AddFieldCodec(typeof(PlainExceptionCodec<RegisterGrainUnavailableException>));
    }
}

/// <summary>Writes an exception with a generated codec in Orleans' plain form, and reads the generated one.</summary>
internal sealed class PlainExceptionCodec<T>(ICodecProvider codecs, ExceptionCodec plain) : IFieldCodec<T>
    where T : Exception
{
    private IFieldCodec<T> Generated => field ??= (IFieldCodec<T>)ActivatorUtilities.CreateInstance(
        codecs.Services, typeof(T).Assembly.GetTypes().Single(typeof(IFieldCodec<T>).IsAssignableFrom));

    public void WriteField<TBufferWriter>(
        ref Writer<TBufferWriter> writer, uint fieldIdDelta, Type? expectedType, T? value)
        where TBufferWriter : IBufferWriter<byte>
    {
        // A field of this very type is read by the generated codec.
        if (expectedType == typeof(T))
        {
            Generated.WriteField(ref writer, fieldIdDelta, expectedType, value);
        }
        else
        {
            plain.WriteField(ref writer, fieldIdDelta, expectedType, (object?)value);
        }
    }

    [return: MaybeNull]
    public T ReadValue<TInput>(ref Reader<TInput> reader, Field field) => Generated.ReadValue(ref reader, field);
}
