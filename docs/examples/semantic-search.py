# pip install boto3 onnxruntime 'tokenizers<1' huggingface_hub
# AWS_ENDPOINT_URL=http://localhost:8000 python semantic-search.py
import boto3
from huggingface_hub import hf_hub_download
from onnxruntime import InferenceSession
from tokenizers import Tokenizer

MODEL = "Xenova/all-MiniLM-L6-v2"
model = InferenceSession(hf_hub_download(MODEL, "onnx/model_quantized.onnx"))
tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json"))
tokenizer.no_padding()
db = boto3.client("dynamodb")


def vector(text):
    tokens = tokenizer.encode(text)
    inputs = {"input_ids": [tokens.ids], "attention_mask": [tokens.attention_mask], "token_type_ids": [tokens.type_ids]}
    return [{"N": str(number)} for number in model.run(None, inputs)[0][0].mean(axis=0)]


db.create_table(
    TableName="Answers",
    BillingMode="PAY_PER_REQUEST",
    KeySchema=[{"AttributeName": "text", "KeyType": "HASH"}],
    AttributeDefinitions=[{"AttributeName": "text", "AttributeType": "S"}],
    VectorIndexes=[
        {
            "IndexName": "ByMeaning",
            "VectorAttribute": {"AttributeName": "embedding"},
            "Dimensions": 384,
            "DistanceFunction": "COSINE",
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
)
db.get_waiter("table_exists").wait(TableName="Answers")

for text in ["Reset your password in the settings.", "Parcels arrive within three days.", "Refunds take a week."]:
    db.put_item(TableName="Answers", Item={"text": {"S": text}, "embedding": {"L": vector(text)}})

found = db.search_vectors(TableName="Answers", IndexName="ByMeaning", SearchVector=vector("I cannot log in"), TopK=2)
for result in found["SearchResults"]:
    print(f"{result['Score']:.2f}", result["Item"]["text"]["S"])
