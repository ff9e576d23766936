"""Runs Docling Serve for record.py, with Docling's own PDF pipeline that needs no layout model.

    docling_without_models.py PORT
"""

import sys
from unittest import mock

import uvicorn
from docling.datamodel.pipeline_options import NativePdfPipelineOptions
from docling.document_converter import NativePdfFormatOption
from docling_jobkit.convert.manager import DoclingConverterManager
from docling_serve.app import create_app

OPTIONS = NativePdfPipelineOptions(generate_page_images=False, generate_picture_images=False)

with mock.patch.object(DoclingConverterManager, "get_pdf_pipeline_opts",
                       return_value=NativePdfFormatOption(pipeline_options=OPTIONS)):
    uvicorn.run(create_app(), host="127.0.0.1", port=int(sys.argv[1]))
