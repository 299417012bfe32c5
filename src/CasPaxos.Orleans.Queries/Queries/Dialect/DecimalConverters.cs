using System.Linq.Expressions;
using CasPaxos.Orleans.Storage;
using Microsoft.EntityFrameworkCore.Storage.ValueConversion;

namespace CasPaxos.Orleans.Queries.Dialect;

/// <summary>
/// Lets a decimal with <c>HasConversion&lt;double&gt;()</c> return as it was written. Entity Framework's own converter
/// is a cast, which keeps the binary error of the double.
/// </summary>
internal sealed class DecimalConverters(ValueConverterSelectorDependencies dependencies)
    : ValueConverterSelector(dependencies)
{
    public override IEnumerable<ValueConverterInfo> Select(Type modelClrType, Type? providerClrType = null) =>
        base.Select(modelClrType, providerClrType).Select(static own =>
            Replace<decimal, double>(own, static exact => (double)exact, static binary => Decimals.Round(binary))
            ?? Replace<decimal, float>(own, static exact => (float)exact, static binary => Decimals.Round(binary))
            ?? Replace<double, decimal>(own, static binary => Decimals.Round(binary), static exact => (double)exact)
            ?? Replace<float, decimal>(own, static binary => Decimals.Round(binary), static exact => (float)exact)
            ?? own);

    private static ValueConverterInfo? Replace<TModel, TStored>(
        ValueConverterInfo own, Expression<Func<TModel, TStored>> write, Expression<Func<TStored, TModel>> read) =>
        (own.ModelClrType, own.ProviderClrType) == (typeof(TModel), typeof(TStored))
            ? new(
                typeof(TModel),
                typeof(TStored),
                info => new ValueConverter<TModel, TStored>(write, read, info.MappingHints),
                own.MappingHints)
            : null;
}
